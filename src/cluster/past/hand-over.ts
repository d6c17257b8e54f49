/**
 * Has other nodes fetch the past. A node deletes its part only after a keeper has confirmed it, and
 * only if it has itself confirmed nothing meanwhile. So two nodes never rely on each other.
 */

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Standing } from '../../database/history/store.ts';
import { moved } from '../../database/state/failure.ts';
import type { Member } from '../../replication/raft/config.ts';
import { cohortsIn } from '../catalog/placement/cohorts.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import { groupsOfLineage, type HistoryNodes, historyNodesOf, recordIn } from './history-nodes.ts';
import type { PastParts } from './inventory.ts';
import type { FetchOutcome, FetchQuestion, PastLink } from './messages.ts';
import { failureOf } from './receiver.ts';
import type { PendingPast } from './report.ts';

/** A keeper whose fetch fails is asked this often, with these pauses. It goes on by itself. */
const ATTEMPTS_MAX = 3;
const PAUSE_MS = 200;

const STANDINGS: readonly Standing[] = ['reserved', 'kept', 'none'];

/** The asking side of moves and removals. */
export class PastHandOver {
  readonly #parts: PastParts & { readonly link: PastLink };
  readonly #running = new Set<{ readonly group: GroupId; hasAccepted: boolean }>();
  readonly #pending = new Map<GroupId, PendingPast>();
  #tickets = 0;

  constructor(parts: PastParts & { readonly link: PastLink }) {
    this.#parts = parts;
  }

  /** The copies that this node would delete, if their past had arrived. */
  get unfinished(): PendingPast[] {
    for (const group of this.#pending.keys())
      if (!this.#parts.agent.surplus.has(group)) this.#pending.delete(group);
    return [...this.#pending.values()];
  }

  /** See `PastReceiver.onAccepted`. */
  onAccepted(group: GroupId): void {
    for (const running of this.#running) if (running.group === group) running.hasAccepted = true;
  }

  /**
   * Waits while the nodes to which a database moves fetch its past. A repair needs the place of
   * this move, and so ends the wait. The former nodes keep their part until `give` succeeds.
   */
  async awaitArrival(record: DatabaseRecord): Promise<void> {
    const { agent, node } = this.#parts;
    const isWanted = (): boolean =>
      agent.catalog.databases.get(record.id)?.placed === record.placed && !this.#isRepairDue();
    const { members } = historyNodesOf(agent.catalog, record, node.members);
    for (const group of groupsOfLineage(agent.catalog, record)) {
      const present = members.filter((member) => this.#isPresent(member));
      await Promise.all(present.map(({ id }) => this.#ask(id, { group, giver: null }, isWanted)));
    }
  }

  /**
   * Gives this node's part to the keepers. Returns false, after a warning, if all decline it.
   *
   * @throws {QuorliteError} if the node must keep it and try again, as it must a reserved undo
   */
  async give(group: GroupId): Promise<boolean> {
    const pending = this.#pending.get(group) ?? {
      group,
      dueSince: this.#parts.clock.now(),
      reason: null,
    };
    this.#pending.set(group, pending);
    try {
      const isKept = await this.#give(group);
      this.#pending.delete(group);
      return isKept;
    } catch (error) {
      pending.reason = messageOf(error);
      throw error;
    }
  }

  /** Makes up the number of nodes that keep an ended group. @throws {QuorliteError} to retry */
  async spread(
    record: DatabaseRecord,
    historyNodes: HistoryNodes & { kind: 'some' },
  ): Promise<void> {
    const { node, link } = this.#parts;
    const group = record.id;
    const ranked = await this.#ranked(record, historyNodes);
    let count = ranked.filter(({ standing }) => standing !== 'none').length;
    for (const { id } of ranked.slice(count)) {
      if (count >= historyNodes.count) return;
      const outcome = await this.#ask(id, { group, giver: node.id }, () => true);
      if (outcome.kind === 'failed') throw new QuorliteError('unavailable', outcome.reason);
      if ((await link.ask<Standing>(id, { kind: 'standing', group })) !== 'none') count++;
    }
    const silent = silenceOf(historyNodes, ranked);
    if (count < historyNodes.count && silent.length > 0)
      throw new QuorliteError('unavailable', reasonsOf(silent));
  }

  async #give(group: GroupId): Promise<boolean> {
    const { agent, node, logger, link } = this.#parts;
    const record = recordIn(agent.catalog, group);
    if (record === null) throw moved();
    const historyNodes = historyNodesOf(agent.catalog, record, node.members);
    const running = { group, hasAccepted: false };
    this.#running.add(running);
    const outcomes = await this.#askHistoryNodes(record, historyNodes).finally(() =>
      this.#running.delete(running),
    );
    if (running.hasAccepted) throw moved();
    if (outcomes.some(({ kind }) => kind === 'complete')) return true;
    const reason = reasonsOf(outcomes) || 'no other node could keep it';
    const isFinal = outcomes.length > 0 && outcomes.every(({ kind }) => kind === 'declined');
    if (!isFinal || (await this.#hasOnlyUndo(record, historyNodes)))
      throw new QuorliteError('unavailable', reason);
    // The keepers report it, because this node may be gone soon.
    const notice = { kind: 'unkept', group, giver: node.id, reason } as const;
    await Promise.all(historyNodes.members.map(({ id }) => link.ask(id, notice)));
    const text = 'No other node can keep a part of the history of a database';
    logger.warn?.(text, { database: record.name, reason });
    return false;
  }

  /** Whether this node has reserved the undo of an ended group, and no keeper has. */
  async #hasOnlyUndo(record: DatabaseRecord, historyNodes: HistoryNodes): Promise<boolean> {
    if (record.endedMs === null || this.#parts.node.history.undoOf(record.id) === null)
      return false;
    const [best] = await this.#ranked(record, historyNodes);
    return best?.standing !== 'reserved';
  }

  async #askHistoryNodes(
    record: DatabaseRecord,
    historyNodes: HistoryNodes,
  ): Promise<FetchOutcome[]> {
    const question = { group: record.id, giver: this.#parts.node.id };
    const ask = ({ id }: { id: NodeId }): Promise<FetchOutcome> =>
      this.#ask(id, question, () => true);
    if (historyNodes.kind === 'all') {
      const present = historyNodes.members.filter((member) => this.#isPresent(member));
      return [...(await Promise.all(present.map(ask))), ...silenceOf(historyNodes, present)];
    }
    const ranked = await this.#ranked(record, historyNodes);
    const outcomes = await Promise.all(ranked.slice(0, historyNodes.count).map(ask));
    for (const spare of ranked.slice(historyNodes.count))
      if (outcomes.filter(({ kind }) => kind === 'complete').length < historyNodes.count)
        outcomes.push(await ask(spare));
    return [...outcomes, ...silenceOf(historyNodes, ranked)];
  }

  /** Returns the keepers that answer: first those that have the group, then the others in turn. */
  async #ranked(
    { id: group, lineage }: DatabaseRecord,
    { members }: HistoryNodes,
  ): Promise<{ readonly id: NodeId; readonly standing: Standing }[]> {
    const first = lineage % members.length;
    const asking = [...members.slice(first), ...members.slice(0, first)].map(({ id }) =>
      this.#parts.link.ask<Standing>(id, { kind: 'standing', group }).then(
        (standing) => [{ id, standing }],
        () => [],
      ),
    );
    const answers = (await Promise.all(asking)).flat();
    return answers.sort((a, b) => STANDINGS.indexOf(a.standing) - STANDINGS.indexOf(b.standing));
  }

  /** Has a node fetch, and waits for the outcome while that `isWanted`. Never rejects. */
  async #ask(
    to: NodeId,
    asked: Pick<FetchQuestion, 'group' | 'giver'>,
    isWanted: () => boolean,
  ): Promise<FetchOutcome> {
    const { node, clock, link, scope } = this.#parts;
    const ticket = `${node.id} ${clock.calendar()} ${++this.#tickets}`;
    const question = { kind: 'fetch', ticket, ...asked } as const;
    for (let attempts = 0; isWanted() && !scope.isStopped;) {
      const outcome = await link.ask<FetchOutcome | null>(to, question).catch(failureOf);
      if (outcome === null) continue;
      if (outcome.kind !== 'failed' || ++attempts === ATTEMPTS_MAX)
        return 'reason' in outcome
          ? { ...outcome, reason: `on ${to}, ${outcome.reason}` }
          : outcome;
      await scope.sleep(PAUSE_MS);
    }
    return failureOf(moved());
  }

  /** Whether some database is on an absent node that its team has replaced. */
  #isRepairDue(): boolean {
    const { catalog } = this.#parts.agent;
    return cohortsIn(catalog).some(({ sample: { placement, team } }) => {
      const wanted = team === null ? undefined : catalog.teams.get(team)?.nodes;
      if (placement === null || wanted === undefined) return false;
      return placement.nodes.some(
        (incarnation) => !wanted.includes(incarnation) && !this.#isPresent({ incarnation }),
      );
    });
  }

  #isPresent({ incarnation }: Pick<Member, 'incarnation'>): boolean {
    const { node } = this.#parts;
    return incarnation === node.incarnation || node.isConnected(incarnation);
  }
}

/** Returns a failure for each keeper that was not `reached`. It may have room when it returns. */
function silenceOf(
  { members }: HistoryNodes,
  reached: readonly { readonly id: NodeId }[],
): FetchOutcome[] {
  const silent = members.filter(({ id }) => reached.every((one) => one.id !== id));
  return silent.map(({ id }) => ({ kind: 'failed', reason: `no answer from ${id}` }));
}

function reasonsOf(outcomes: readonly FetchOutcome[]): string {
  return outcomes.flatMap((one) => ('reason' in one ? one.reason : [])).join('; ');
}
