/**
 * An undo is reserved before it is promised. Each node decides for its own disk, and one node that
 * keeps it is enough.
 */

import { finished } from '../../base/disk/task.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { DroppedDatabase } from '../../base/pure/history.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { ABSORBED_MS } from '../../base/pure/readings.ts';
import { isOperational } from '../../base/system/failures.ts';
import { withTimeout } from '../../base/system/waiting.ts';
import type { Undo } from '../../database/history/budget.ts';
import { timeText } from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import { checkpointOf } from '../../database/history/recorder.ts';
import type { Standing } from '../../database/history/store.ts';
import { moved } from '../../database/state/failure.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { idsIn, mayHave } from '../catalog/placement/placement.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { volumeOf } from '../catalog/volume-rules.ts';
import type { Parts } from '../control/parts.ts';
import { Peers, refuseIfSick } from '../control/peers.ts';
import { retiredIn } from './holders.ts';
import { checkpoint, withSource } from './local-history.ts';

/** How long a node may take to reserve an undo. */
const RESERVE_MS = 10_000;

/** How long a node may take to say what it has. */
export const TELL_MS = 1000;

const BELOW_LINE = 'less disk space stays free than --keep-free asks for';

/** Release 0.7 neither sends nor reads `copyBytes`. */
interface ReserveQuestion {
  readonly kind: 'reserve';
  readonly group: GroupId;
  readonly undo: Undo['kind'];
  readonly copyBytes?: number;
}

type Question = ReserveQuestion | { readonly kind: 'tell'; readonly groups: readonly GroupId[] };

/** Whether an undo will be kept. With `off`, the settings ask for no history. */
export type Reservation =
  | { readonly kind: 'reserved' | 'off' }
  /** The operation may go on, but the undo is about to give way. */
  | { readonly kind: 'reserved'; readonly reason: string }
  /** With `failed`, no node has refused, so another attempt may succeed. */
  | { readonly kind: 'refused' | 'failed'; readonly reason: string };

/** Reserves undos on all nodes, and finds out which of them exist. */
export class Undos {
  readonly #parts: Parts;
  readonly #peers: Peers<Question>;
  /** The size of an unreserved history when it was last found to lead to its group's end. */
  readonly #wholeAt = new WeakMap<DatabaseRecord, number>();

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#peers = new Peers(parts.node, TOPIC.undo, async (question) => {
      if (question.kind === 'reserve') refuseIfSick(parts.node);
      const answer =
        question.kind === 'reserve'
          ? await this.#reserveHere(question)
          : await this.#standingsHere(question.groups);
      return encodeText(JSON.stringify(answer));
    });
  }

  /**
   * Asks all nodes to keep the last state of a group. Resolves once one will. Never rejects.
   * `copyBytes` is the size of the copy that is about to replace the group.
   */
  async reserve(
    { id: group, settings, placement }: DatabaseRecord,
    undo: Undo['kind'],
    copyBytes = 0,
  ): Promise<Reservation> {
    if (settings.historyMs === 0) return { kind: 'off' };
    const { node, clock, scope } = this.#parts;
    const question = { kind: 'reserve', group, undo, copyBytes } as const;
    const ask = (id: NodeId): Promise<Reservation> =>
      id === node.id
        ? withTimeout({ clock, timeoutMs: RESERVE_MS }, () => this.#reserveHere(question))
        : this.#ask(id, question, RESERVE_MS);
    const all = [node.id, ...this.#peers.others];
    const holders = placement && idsIn(mayHave(placement), node.members);
    const nodes = all.filter((id) => holders?.includes(id) !== false);
    const first = Promise.withResolvers<Reservation>();
    const answers = nodes.map(async (id): Promise<Reservation> => {
      const answer = await ask(id).catch(
        (error: unknown) => ({ kind: 'failed', reason: messageOf(error) }) as const,
      );
      // Another node may have room above its line.
      if (answer.kind === 'reserved' && 'reason' in answer)
        scope.after(TELL_MS, () => first.resolve(answer));
      else if (answer.kind === 'reserved') first.resolve(answer);
      return 'reason' in answer ? { ...answer, reason: `on ${id}, ${answer.reason}` } : answer;
    });
    return Promise.race([first.promise, Promise.all(answers).then(summaryOf)]);
  }

  /** Like `reserve` for an undo, but this node must reserve it too. @throws {QuorliteError} */
  async reserveAlsoHere(record: DatabaseRecord): Promise<Reservation> {
    const found = await this.reserve(record, 'undo');
    if (found.kind === 'off') return found;
    const own = await this.#reserveHere({ kind: 'reserve', group: record.id, undo: 'undo' });
    return own.kind === 'reserved' && found.kind === 'reserved' ? found : own;
  }

  /** Lists the dropped databases that are within their windows, and that some node may have. */
  async dropped(isWanted: (name: string) => boolean): Promise<DroppedDatabase[]> {
    const { node, agent } = this.#parts;
    const { clock } = node;
    const nowMs = clock.calendar();
    const ended = retiredIn(agent.catalog);
    for (const { name, lineage } of agent.catalog.databases.values())
      if (name !== null) ended.delete(lineage);
    const all = [...ended.values()].flatMap((lineage) => {
      const { id, name, settings, endedMs } = lineage.at(-1) as DatabaseRecord;
      if (name === null || !isWanted(name)) return [];
      const { historyMs } = settings;
      if (endedMs === null || historyMs === 0 || clock.isOlder(endedMs, historyMs)) return [];
      // If the clock was ahead, the window may end at any time.
      const untilMs = endedMs > nowMs + ABSORBED_MS ? nowMs : endedMs + historyMs;
      const volume = volumeOf({ settings });
      return { id, name, volume, endedMs, untilMs, rank: untilMs - historyMs };
    });
    const standings = await this.#standingsOf(all.map(({ id }) => id));
    return all
      .filter(({ id }) => standings.get(id) !== 'none')
      .sort((a, b) => b.rank - a.rank)
      .map(({ id, name, volume, endedMs, untilMs }) => ({
        name,
        droppedAt: timeText(endedMs),
        keptUntil: timeText(untilMs),
        ...(volume !== null && { volume }),
        ...(standings.get(id) === 'reserved' ? {} : { mayEndEarly: true as const }),
      }));
  }

  /** Returns what this node has of the last state of a group that has ended. */
  async standingHere(group: GroupId): Promise<Standing> {
    const { agent, node, scope } = this.#parts;
    const standing = node.history.standingOf(group);
    const record = agent.catalog.retired.get(group);
    if (standing !== 'kept' || record === undefined) return standing;
    const bytes = node.history.bytesOf(group);
    if (this.#wholeAt.get(record) === bytes || node.opened.disks.problem !== null) return standing;
    // History gives way file by file, so the entries since the last checkpoint may be gone.
    const isWhole = await withSource(this.#parts, record, ({ store, saved, end }) =>
      Promise.resolve(
        end === null || store.reachFrom(group, checkpointOf(saved).index) >= end.index,
      ),
    ).catch(scope.tolerate(isOperational));
    if (isWhole === true) this.#wholeAt.set(record, bytes);
    return isWhole === false ? 'none' : standing;
  }

  async #standingsHere(groups: readonly GroupId[]): Promise<Standing[]> {
    const standings: Standing[] = [];
    for (const group of groups) standings.push(await this.standingHere(group));
    return standings;
  }

  async #standingsOf(all: readonly GroupId[]): Promise<Map<GroupId, Standing>> {
    return await bestStandings(all, await this.#standingsHere(all), (groups) =>
      this.#peers.others.map((id) =>
        this.#ask<Standing[]>(id, { kind: 'tell', groups }, TELL_MS).catch(
          this.#parts.scope.tolerate(isOperational),
        ),
      ),
    );
  }

  async #ask<T>(id: NodeId, question: Question, timeoutMs: number): Promise<T> {
    return JSON.parse(decodeText(await this.#peers.ask(id, question, { timeoutMs }))) as T;
  }

  async #reserveHere({ group, undo: kind, copyBytes = 0 }: ReserveQuestion): Promise<Reservation> {
    const { history, held, machines } = this.#parts.node;
    if (history.options.bytesMax === 0) return { kind: 'off' };
    await history.learn(group, new Pace(this.#parts.clock, null));
    const own = held.get(group);
    if (own === undefined) throw moved();
    return own.use(async (database) => {
      const recorder = machines.get(group)?.recorder ?? null;
      if (recorder === null || own.isRemoved) throw moved();
      recorder.flush();
      const { index } = checkpointOf(recorder.main);
      const bytes = database.status().databaseBytes;
      const reason = history.reserve(group, { kind, index, bytes });
      if (reason !== null) return { kind: 'refused', reason };
      await finished(history.syncNames());
      // The entries since the checkpoint may have given way already.
      if (history.reachFrom(group, index) < recorder.last.index) {
        const lastCommit = machines.get(group)?.changedIndex ?? 0;
        await checkpoint(this.#parts, group);
        const saved = checkpointOf(recorder.main).index;
        if (history.reachFrom(group, saved) < Math.min(lastCommit, recorder.last.index))
          return { kind: 'refused', reason: 'its last writes are in no checkpoint yet' };
      }
      // During a move, a copy may be incomplete, or may not stay until the operation.
      const { placement } = this.#parts.agent.catalog.databases.get(group) ?? {};
      const stays = (placement?.goal ?? placement?.nodes)?.includes(this.#parts.node.incarnation);
      if (stays === false || (stays === true && !database.isVoter)) throw moved();
      if (!history.space.fitsAboveLine(copyBytes)) return { kind: 'reserved', reason: BELOW_LINE };
      return { kind: 'reserved' };
    });
  }
}

/** Returns what a load or a drop must tell its client about its undo. */
export function warningsOf(name: string, reservation: Reservation): string[] {
  if (!('reason' in reservation)) return [];
  const text = `The earlier content of ${name} may be deleted at any time, so this may be final`;
  return [`${text}: ${reservation.reason}`];
}

/** Returns the best that any node has of each group. A node that does not answer may have it. */
export async function bestStandings(
  all: readonly GroupId[],
  own: readonly Standing[],
  askOthers: (groups: readonly GroupId[]) => Promise<readonly Standing[] | null>[],
): Promise<Map<GroupId, Standing>> {
  const best = new Map(all.map((group, at) => [group, own[at] as Standing]));
  const groups = all.filter((group) => best.get(group) !== 'reserved');
  for (const told of groups.length === 0 ? [] : await Promise.all(askOthers(groups)))
    for (const [at, group] of groups.entries()) {
      const standing = told?.[at] ?? 'kept';
      if (standing === 'reserved' || best.get(group) === 'none') best.set(group, standing);
    }
  return best;
}

function summaryOf(answers: readonly Reservation[]): Reservation {
  const reserved = answers.find(({ kind }) => kind === 'reserved');
  const reason = answers.flatMap((one) => ('reason' in one ? one.reason : [])).join('; ');
  if (reserved !== undefined || reason === '') return reserved ?? { kind: 'off' };
  return { kind: answers.some(({ kind }) => kind === 'refused') ? 'refused' : 'failed', reason };
}
