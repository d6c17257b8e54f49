/**
 * Reports the databases and volumes whose history on this node reaches back less than its window.
 * Only a cut makes a history short, so a young database and a new node have no problem.
 */

import { formatDuration } from '../../base/pure/duration.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemFile, ProblemReport } from '../../base/pure/problems/problem.ts';
import type { HistoryCut } from '../../database/history/cuts.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { volumeOf } from '../catalog/volume-rules.ts';
import type { Parts } from '../control/parts.ts';

/** A cut that is still within the window. */
interface Shortfall {
  readonly record: DatabaseRecord;
  readonly cause: HistoryCut['cause'];
  /** The time from which the node has the history. */
  readonly sinceMs: number;
}

interface Share {
  readonly record: DatabaseRecord;
  readonly bytes: number;
  /** The size before a cut, if that was larger. */
  readonly peakBytes: number;
}

/** Names what takes the most room, in the last sentence of a message. */
interface RoomTaker {
  readonly text: string;
  readonly file: ProblemFile | null;
}

/** The newest group with a name of each database, by lineage. */
type Lineages = ReadonlyMap<GroupId, DatabaseRecord>;

const KINDS = {
  limit: 'history-short',
  space: 'history-short',
  move: 'history-short',
  error: 'history-given-up',
  undo: 'undo-deleted',
} as const;

const CAUSES = {
  limit: 'the limit --history-size was reached',
  space: 'the disk was short of space',
  move: 'no node had room for it when it moved',
  error: 'the node has given it up after an error',
  undo: 'the disk was short of space, and the undo of a drop, a load or a restore was deleted',
};

/** Less than this fills no disk. */
const TAKER_BYTES_MIN = 262_144;

/** Turns the cuts of the node's history into problems, and forgets those that have ended. */
export class ShortHistory {
  /** A replaceable callback for the file that causes the writes to a database of a volume. */
  fileOf: (record: DatabaseRecord) => ProblemFile | null = () => null;
  readonly #parts: Parts;

  constructor(parts: Parts) {
    const { node, agent, logger, scope } = parts;
    const problems = problemsOf(logger);
    this.#parts = parts;
    node.history.onSwept = (): void => {
      if (scope.isStopped || !agent.hasMatched || node.opened.disks.problem !== null) return;
      problems.replace(this, this.#reportsOf(this.#shortfalls()));
    };
    scope.onStop(() => problems.replace(this, []));
  }

  #shortfalls(): Shortfall[] {
    const { history, clock } = this.#parts.node;
    const shortfalls: Shortfall[] = [];
    for (const [group, cut] of history.cuts.all) {
      const record = this.#recordOf(group);
      if (!history.records(group)) history.cuts.delete(group);
      if (!history.records(group) || record === undefined) continue;
      const { historyMs } = record.settings;
      const sinceMs = this.#sinceMsOf(record, cut);
      const isShort = historyMs > 0 && sinceMs !== null && sinceMs > clock.horizonMs(historyMs);
      if (isShort) shortfalls.push({ record, cause: cut.cause, sinceMs });
      else history.cuts.delete(group);
    }
    return shortfalls;
  }

  /** Returns where the history of a group begins, or null if the node has fetched all again. */
  #sinceMsOf({ id, begins, endedMs }: DatabaseRecord, cut: HistoryCut): number | null {
    const { history, machines } = this.#parts.node;
    // After a start, the sweeps read the files a few at a time.
    if (history.filesOf(id)[0]?.isKnown === false) return cut.untilMs;
    const from = Math.max(begins, cut.from);
    const oldest = history.oldest(id);
    if (oldest !== null) return oldest.index > from ? oldest.clockMs : null;
    // Without a checkpoint before them, the remaining entries lead to no state.
    if (endedMs === null) return machines.get(id)?.recorder?.last.clockMs ?? cut.untilMs;
    return history.hasLastState(id) && history.reachFrom(id, from) > from ? null : endedMs;
  }

  /** Returns one report for each kind and each database or volume, with its latest cut. */
  #reportsOf(shortfalls: readonly Shortfall[]): ProblemReport[] {
    if (shortfalls.length === 0) return [];
    const { agent, node, clock } = this.#parts;
    const { retired, databases } = agent.catalog;
    const present = [...databases.values()].filter(({ name }) => name !== null);
    const lineages = new Map([...retired.values(), ...present].map((one) => [one.lineage, one]));
    const volumes = new Set(present.flatMap((one) => volumeOf(one) ?? []));
    const shares = this.#shares(lineages);
    const ownerText = ({ record }: Share): string => ownerOf(record, lineages).text;
    const largest = largestBy(shares, ownerText);
    const byOwner = Map.groupBy(shares, ownerText);
    const reports = new Map<string, ProblemReport>();
    for (const { record, cause, sinceMs } of shortfalls.toSorted((a, b) => b.sinceMs - a.sinceMs)) {
      const kind = KINDS[cause];
      const volume = volumeOf(record);
      const isPresent =
        volume === null ? lineages.get(record.lineage)?.endedMs === null : volumes.has(volume);
      // Of what was dropped, only the undo was promised.
      const lacksUndo = kind !== 'history-short' && !node.history.hasLastState(record.id);
      if (!isPresent && !lacksUndo) continue;
      const owner = ownerOf(record, lineages);
      const key = `${kind} ${owner.text}`;
      if (reports.has(key)) continue;
      // The room went to this history before it was cut, or to the one that is the largest now.
      const own = (byOwner.get(owner.text) ?? []).map(atPeak);
      const rivals = largest === null || largest.key === owner.text ? [] : largest.shares;
      const reach = spanText(clock.calendar() - sinceMs);
      const taker =
        kind === 'history-short' ? this.#roomTaker([...own, ...rivals], lineages) : null;
      const isForLine = node.opened.space.keepFreeBytes > 0 && ['space', 'undo'].includes(cause);
      const reason = `${CAUSES[cause]}${isForLine ? ' (see --keep-free)' : ''}`;
      const message =
        `The history of ${owner.text} reaches back ${reach}, ` +
        `not ${spanText(record.settings.historyMs)}, because ${reason}${taker?.text ?? ''}`;
      const file = taker?.file ?? null;
      reports.set(key, { kind, subject: owner.name, message, ...(file && { file }) });
    }
    return [...reports.values()];
  }

  /** Returns the room that each group takes. Its record is the newest of its database. */
  #shares(lineages: Lineages): Share[] {
    const { bytesByGroup, cuts } = this.#parts.node.history;
    const groups = new Set([...bytesByGroup.keys(), ...cuts.all.keys()]);
    return [...groups].flatMap((group) => {
      const record = this.#recordOf(group);
      if (record === undefined) return [];
      const bytes = bytesByGroup.get(group) ?? 0;
      const peakBytes = Math.max(bytes, cuts.all.get(group)?.bytes ?? 0);
      return { record: lineages.get(record.lineage) ?? record, bytes, peakBytes };
    });
  }

  #roomTaker(shares: readonly Share[], lineages: Lineages): RoomTaker | null {
    const owner = largestBy(shares, ({ record }) => ownerOf(record, lineages).text);
    if (owner === null || owner.bytes < TAKER_BYTES_MIN) return null;
    const database = largestBy(owner.shares.map(atPeak), ({ record }) => record);
    const file = database && this.fileOf(database.key);
    const detail = file === null ? '' : ', above all to one file';
    return { text: `. The most room has gone to ${owner.key}${detail}`, file };
  }

  #recordOf(group: GroupId): DatabaseRecord | undefined {
    const { databases, retired } = this.#parts.agent.catalog;
    return databases.get(group) ?? retired.get(group);
  }
}

/** Returns the volume of a group, or else its database by its newest name. */
function ownerOf(record: DatabaseRecord, lineages: Lineages): { name: string; text: string } {
  const volume = volumeOf(record);
  if (volume !== null) return { name: volume, text: `the volume ${volume}` };
  const name = lineages.get(record.lineage)?.name ?? `#${record.id}`;
  return { name, text: `the database ${name}` };
}

function atPeak(share: Share): Share {
  return { ...share, bytes: share.peakBytes };
}

/** Returns the key whose shares have the most bytes, or null if there are no bytes. */
function largestBy<T extends { readonly bytes: number }, K>(
  all: readonly T[],
  keyOf: (share: T) => K,
): { key: K; shares: T[]; bytes: number } | null {
  let largest: { key: K; shares: T[]; bytes: number } | null = null;
  for (const [key, shares] of Map.groupBy(all, keyOf)) {
    const bytes = shares.reduce((sum, share) => sum + share.bytes, 0);
    if (bytes > (largest?.bytes ?? 0)) largest = { key, shares, bytes };
  }
  return largest;
}

/** Writes whole seconds, and from ten minutes on whole minutes: `45s`, `3h20m`, `24h`. */
function spanText(ms: number): string {
  const unitMs = ms < 600_000 ? 1000 : 60_000;
  const text = formatDuration(Math.floor(Math.max(0, ms) / unitMs) * unitMs);
  return text.replace(/m0s$/, 'm').replace(/h0m$/, 'h');
}
