import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Commit, DroppedDatabase, HistoryWindow, Restored } from '../../base/pure/history.ts';
import type { Point } from '../../database/history/block.ts';
import { commitsOf } from '../../database/history/commits.ts';
import {
  isWithin,
  LATEST,
  type Moment,
  momentText,
  parseMoment,
  timeText,
} from '../../database/history/moment.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import type { Source } from '../../database/history/past.ts';
import { noData } from '../../database/requests/no-data.ts';
import { moved } from '../../database/state/moved.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { LoadParts } from '../catalog/loads.ts';
import { checkName, unknownDatabase } from '../catalog/names.ts';
import { STEP_MS } from '../catalog/parts.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { CommitsRequest } from '../catalog/registry.ts';
import { holdersAt, lineagesOf } from './lineage.ts';
import { holdersIn, makePages, rebuildIn, sinceMsOf, withSource } from './local-history.ts';
import { Peers } from './peers.ts';
import { publish, settingsAnew } from './publish.ts';

/** A client's clock may be this far ahead. */
const AHEAD_MS = 1000;

/** How long another node may work on a request. */
const FORWARDED_MS = 86_400_000;

/** The longest list of commits. */
const COMMITS_MAX = 10_000;

/** After these errors, another node may still have the history. */
const LACKING = new Set(['not-kept', 'corrupt', 'no-data', 'unavailable']);

type Question =
  | { readonly kind: 'restore'; readonly name: string; readonly at: string | null }
  | { readonly kind: 'fork'; readonly name: string; readonly at: string; readonly to: string }
  | ({ readonly kind: 'commits'; readonly name: string } & CommitsRequest);

/** The commits that one node has, and whether it is sure to lack none. */
interface Commits {
  readonly commits: readonly Commit[];
  readonly isAll: boolean;
}

/** Lists, forks and restores earlier states. A node that lacks one passes the request on. */
export class TimeTravel {
  readonly #parts: LoadParts;
  readonly #peers: Peers<Question>;

  constructor(parts: LoadParts) {
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.history, async (question) =>
      encodeText(JSON.stringify(await this.#answer(question))),
    );
  }

  restore(name: string, at: string | null): Promise<Restored> {
    return this.#anywhere({ kind: 'restore', name, at });
  }

  async fork(name: string, to: string, at: string): Promise<DatabaseRecord> {
    checkName(to);
    const made = await this.#anywhere<DatabaseRecord>({ kind: 'fork', name, at, to });
    // The fork has succeeded, even if this node cannot see it yet.
    await this.#parts.agent.catchUp(STEP_MS).catch(() => {});
    return made;
  }

  /** A node that joined late or was down lacks some commits, so the others add theirs. */
  async commits(name: string, request: CommitsRequest): Promise<readonly Commit[]> {
    const { limit } = request;
    if (!Number.isInteger(limit) || limit < 1 || limit > COMMITS_MAX) {
      const text = `Cannot list commits: the limit must be from 1 to ${COMMITS_MAX}`;
      throw new QuorliteError('invalid-request', text);
    }
    const found = new Map<number, Commit>();
    await this.#anywhere<Commits>({ kind: 'commits', name, ...request }, ({ commits, isAll }) => {
      for (const commit of commits) found.set(commit.index, commit);
      return isAll;
    });
    return [...found.values()].sort((a, b) => b.index - a.index).slice(0, limit);
  }

  /** Returns the window of each database that has one on this node. */
  windows(): ReadonlyMap<string, HistoryWindow> {
    const windows = new Map<string, HistoryWindow>();
    for (const lineage of this.#lineages()) {
      const { name, settings, endedMs } = lineage.at(-1) as DatabaseRecord;
      if (endedMs !== null || settings.historyMs === 0 || name === null) continue;
      const sinceMs = sinceMsOf(this.#parts, lineage);
      const oldestMs = this.#parts.clock.calendar() - settings.historyMs;
      if (sinceMs !== null) windows.set(name, { from: timeText(Math.max(sinceMs, oldestMs)) });
    }
    return windows;
  }

  /** Lists the dropped databases that are within their windows, newest first. */
  dropped(): DroppedDatabase[] {
    const nowMs = this.#parts.clock.calendar();
    const all = this.#lineages().flatMap((lineage) => {
      const { name, settings, endedMs } = lineage.at(-1) as DatabaseRecord;
      const untilMs = (endedMs ?? 0) + settings.historyMs;
      if (endedMs === null || settings.historyMs === 0 || untilMs < nowMs) return [];
      return { name: name ?? '', droppedAt: timeText(endedMs), keptUntil: timeText(untilMs) };
    });
    return all.sort((a, b) => Date.parse(b.droppedAt) - Date.parse(a.droppedAt));
  }

  #lineages(): DatabaseRecord[][] {
    return [...Map.groupBy(holdersIn(this.#parts.agent.catalog), (one) => one.lineage).values()];
  }

  /** Asks one node after another until an answer is enough, and returns the last answer. */
  async #anywhere<T>(
    question: Question,
    isEnough: (answer: T) => boolean = () => true,
  ): Promise<T> {
    let answer: T | null = null;
    const failures = new Map<string, QuorliteError>();
    const { id: self } = this.#parts.node;
    for (const id of [self, ...this.#peers.others]) {
      try {
        answer = (
          id === self
            ? await this.#answer(question)
            : JSON.parse(decodeText(await this.#peers.ask(id, question, FORWARDED_MS)))
        ) as T;
        if (isEnough(answer)) break;
      } catch (error) {
        if (!(error instanceof QuorliteError) || !LACKING.has(error.code)) throw error;
        failures.set(id, error);
      }
    }
    if (answer !== null) return answer;
    const reasons = [...Map.groupBy(failures, ([, { message }]) => message)].map(
      ([message, nodes]) =>
        failures.size === nodes.length
          ? message
          : `on ${nodes.map(([id]) => id).join(', ')}, ${message}`,
    );
    const isLost = [...failures.values()].some(({ code }) => code === 'not-kept');
    const [code] = isLost ? ['not-kept' as const] : [...failures.values()].map((one) => one.code);
    const what =
      question.kind === 'commits'
        ? `list the history of ${question.name}`
        : `restore ${question.name} to ${momentText(momentOf(question.at))}`;
    throw new QuorliteError(code ?? 'not-kept', `Cannot ${what}: ${reasons.join('; ')}`);
  }

  async #answer(question: Question): Promise<unknown> {
    const { agent, node, operations } = this.#parts;
    const { name } = question;
    const moment = momentOf(question.at);
    if (node.isWitness) throw noData(null);
    await operations.settle([name], STEP_MS);
    const lineages = lineagesOf(holdersIn(agent.catalog), name);
    const [lineage = []] = lineages;
    const newest = lineage.at(-1);
    if (newest === undefined) throw unknownDatabase(name, [...agent.named.keys()]);
    if (question.kind === 'commits') {
      this.#checkWindow(newest, LATEST);
      return this.#commits(lineage, { ...question, until: moment });
    }
    if (question.kind === 'fork') operations.keepFree(question.to);
    else if (question.at === null && newest.endedMs === null) {
      const text = `Cannot restore ${name}: it exists, so give the time or the log index as "at"`;
      throw new QuorliteError('invalid-request', text);
    }
    node.checkMayFound(newest.settings.protocol === 'chain');
    const rebuilt = await this.#rebuild(holdersAt(lineages, moment), newest, moment);
    using pages = rebuilt.pages;
    const { point } = rebuilt;
    const { sinks: _sinks, ...copied } = settingsAnew(newest);
    const isInPlace = question.kind === 'restore' && newest.endedMs === null;
    const to = question.kind === 'fork' ? question.to : name;
    const check = (old: DatabaseRecord | null): void => {
      if (!isInPlace) operations.keepFree(to);
      else if (old?.lineage !== newest.lineage) throw moved();
    };
    const kept = isInPlace ? {} : settingsAnew(newest);
    const settings = question.kind === 'fork' ? copied : kept;
    const { index, made } = await publish(this.#parts, { name: to, pages, point, settings, check });
    if (question.kind === 'fork') return made;
    const undo = isInPlace ? index - 1 : null;
    return { index: point.index, time: timeText(point.clockMs), undo } satisfies Restored;
  }

  /** Rebuilds the state in the first of `holders` whose history reaches back to it. */
  async #rebuild(
    holders: readonly DatabaseRecord[],
    newest: DatabaseRecord,
    moment: Moment,
  ): Promise<{ pages: PageFile; point: Point }> {
    let failure: unknown = null;
    for (const holder of holders) {
      try {
        this.#checkWindow(holder.lineage === newest.lineage ? newest : holder, moment);
        return await withSource(this.#parts, holder, (source) => {
          this.#checkFuture(holder, source, moment);
          return rebuildIn(this.#parts, source, moment);
        });
      } catch (error) {
        const isEarlier = error instanceof QuorliteError && error.reason === 'expired';
        failure ??= error;
        if (!isEarlier) throw error;
      }
    }
    throw failure;
  }

  #checkWindow({ name, settings, endedMs }: DatabaseRecord, { clockMs }: Moment): void {
    const oldestMs = this.#parts.clock.calendar() - settings.historyMs;
    const refuse = (text: string): never => {
      throw new QuorliteError('not-kept', text, { reason: 'expired' });
    };
    if (settings.historyMs === 0) {
      const remedy = `Switch it on with: quorlite database set ${name} --history 24h`;
      refuse(endedMs === null ? `it keeps no history. ${remedy}` : 'it kept no history');
    }
    if (endedMs !== null && endedMs < oldestMs)
      refuse(`it was dropped at ${timeText(endedMs)}, which is before its window`);
    // Whole seconds, so that all nodes are likely to give the same reason.
    const from = timeText(Math.ceil(oldestMs / 1000) * 1000);
    if (clockMs < oldestMs) refuse(`its window begins at ${from}`);
  }

  #checkFuture({ name, endedMs }: DatabaseRecord, { group }: Source, moment: Moment): void {
    const { node, clock } = this.#parts;
    const machine = endedMs === null ? node.machines.get(group) : undefined;
    const nowMs = Math.max(clock.calendar(), machine?.recorder?.last.clockMs ?? 0);
    const last = { index: machine?.applied ?? Infinity, clockMs: nowMs + AHEAD_MS };
    const bound = moment.clockMs === Infinity ? 'index' : 'clockMs';
    if (moment[bound] <= last[bound]) return;
    const text = `that is in the future. It is now ${momentText({ ...last, clockMs: nowMs })}`;
    const what = `Cannot restore ${name} to ${momentText(moment)}`;
    throw new QuorliteError('invalid-request', `${what}: ${text}`);
  }

  async #commits(
    lineage: readonly DatabaseRecord[],
    { limit, isSchemaOnly, until }: CommitsRequest & { readonly until: Moment },
  ): Promise<Commits> {
    const commits: Commit[] = [];
    const oldestMs = this.#parts.clock.calendar() - (lineage.at(-1)?.settings.historyMs ?? 0);
    let isAll = true;
    for (const [at, holder] of [...lineage.entries()].toReversed()) {
      if (commits.length >= limit || (holder.endedMs ?? Infinity) < oldestMs) break;
      const began = { index: holder.begins, clockMs: lineage[at - 1]?.endedMs ?? 0 };
      if (!isWithin(began, until)) continue;
      const selection = { until, limit: limit - commits.length, isSchemaOnly };
      const { commits: own, since } = await withSource(this.#parts, holder, (source) =>
        commitsOf(source, selection, () => makePages(this.#parts, 0)),
      );
      commits.push(...own);
      const lastNeeded = commits.length >= limit ? (own.at(-1)?.index ?? 0) : holder.begins;
      isAll &&= since !== null && (since.index <= lastNeeded || since.clockMs <= oldestMs);
      if (at === 0) continue;
      const nothing = { bytes: 0, usedBytes: 0, schema: [], isReplacement: true } as const;
      commits.push({ index: began.index, time: timeText(began.clockMs), ...nothing });
    }
    return { commits: commits.filter(({ time }) => Date.parse(time) >= oldestMs), isAll };
  }
}

function momentOf(at: string | null): Moment {
  return at === null ? LATEST : parseMoment(at);
}
