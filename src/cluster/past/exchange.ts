/**
 * The *past* of a group is its history, its recorded changes and, once it has ended, its last
 * state. It is part of a copy: a keeper fetches what it lacks, and any other node hands over what
 * it has. All of that follows from the catalog and the files, so a restart needs no other record.
 */

import { finished } from '../../base/disk/task.ts';
import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, Incarnation, NodeId } from '../../base/pure/ids.ts';
import { RetryPauses } from '../../base/pure/polling.ts';
import { isExternal } from '../../base/system/failures.ts';
import { nextTurn } from '../../base/system/waiting.ts';
import type { Member } from '../../replication/raft/config.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { Scheduler } from '../background/scheduler.ts';
import type { TaskQueue } from '../background/task-queue.ts';
import type { Catalog, DatabaseRecord } from '../catalog/records.ts';
import { STEP_MS } from '../control/parts.ts';
import { Peers } from '../control/peers.ts';
import { whenRemoved } from '../history/local-history.ts';
import { PastDepartures } from './departures.ts';
import { PastHandOver } from './hand-over.ts';
import { groupsOfLineage, type HistoryNodes, historyNodesOf, recordIn } from './history-nodes.ts';
import { hasWindow, type PastParts } from './inventory.ts';
import type { PastLink, PastQuestion } from './messages.ts';
import { PastReceiver } from './receiver.ts';
import { PastReport, type PendingPast } from './report.ts';
import { PastSender } from './sender.ts';

/** The pause between two looks at the members, at failed work, and at expired changes. */
const LOOK_MS = 1000;

/** How long a question may take. A piece can wait behind a snapshot on the same channel. */
const ASK_MS = 10_000;
const READ_MS = 60_000;

/** A leaving node that is not done waits this long before it says so. */
const LEAVING_MS = 200;

/** How many databases the reason for a waiting removal names. */
const NAMES_MAX = 3;

/** The places for work on groups, besides the work that other nodes ask for. */
const RUNNING_MAX = 4;

const PAUSES = { pauseMs: 500, pauseMsMax: 15_000 };

/** With `waiting`, only a change among the nodes can help. */
type PastProgress =
  | { readonly kind: 'done' }
  | { readonly kind: 'waiting'; readonly reason: string };

const DONE: PastProgress = { kind: 'done' };

/** A group whose past may not be where it belongs. */
interface Unsettled extends PendingPast {
  readonly pauses: RetryPauses;
  /** When failed work is repeated. Infinity while it runs, or has not failed. */
  retryAt: number;
}

/** Keeps the past of all groups on the nodes that should have it. */
export class PastExchange {
  readonly handOver: PastHandOver;
  readonly departures: PastDepartures;
  readonly report: PastReport;
  readonly #parts: PastParts;
  readonly #sender: PastSender;
  readonly #receiver: PastReceiver;
  readonly #queue: TaskQueue;
  /** Oldest first. */
  readonly #unsettled = new Map<GroupId, Unsettled>();
  /** What the last look saw, or null before the first. */
  #seen: { catalog: Catalog; nodes: string; isLeaving: boolean } | null = null;
  #absentSince: ReadonlyMap<Incarnation, number> = new Map();
  /** The groups whose history a disk error has deleted since the last tick. */
  readonly #givenUp = new Set<GroupId>();

  constructor(scheduler: Scheduler) {
    const { node, scope } = scheduler.parts;
    const peers = new Peers<PastQuestion>(node, TOPIC.past, (question) => this.#answer(question));
    const send = (to: NodeId, question: PastQuestion, timeoutMs: number): Promise<Uint8Array> =>
      to === node.id ? this.#answer(question) : peers.ask(to, question, { timeoutMs });
    const link: PastLink = {
      ask: async <T>(to: NodeId, question: PastQuestion) =>
        JSON.parse(decodeText(await send(to, question, ASK_MS))) as T,
      read: (to, question) => send(to, question, READ_MS),
    };
    const parts = { ...scheduler.parts, signal: scope.signal, link };
    this.#parts = parts;
    this.handOver = new PastHandOver(parts);
    this.departures = new PastDepartures(parts);
    this.#sender = new PastSender(parts);
    this.#receiver = new PastReceiver(parts);
    this.#receiver.onAccepted = (group) => this.handOver.onAccepted(group);
    this.#queue = scheduler.addFileQueue(RUNNING_MAX);
    this.report = new PastReport(parts, () => [
      ...this.#unsettled.values(),
      ...this.handOver.unfinished,
    ]);
    scheduler.reports.sources.set('past', this.report);
    node.onSnapshot = (group) => this.#onSnapshot(group);
    node.history.onGivenUp = (group) => {
      this.#receiver.onGap(group);
      this.#givenUp.add(group);
    };
    scope.every(LOOK_MS, () => this.#tick());
  }

  /** Starts the work that has become due. Call it after each change of the catalog. */
  look(): void {
    const { agent, node } = this.#parts;
    const { catalog } = agent;
    if (!agent.isCurrent) return;
    const before = this.#seen;
    const states = node.members.map((one) => [one.incarnation, one.role, this.#presenceOf(one)]);
    const nodes = JSON.stringify([states, ...catalog.drains]);
    const isLeaving = node.members.some(({ id, role }) => id === node.id && role === 'leaving');
    this.#seen = { catalog, nodes, isLeaving };
    if (before?.nodes !== nodes) this.#submit(this.#unsettled.keys());
    if (node.isWitness || node.members.length === 1) return;
    if (before?.isLeaving !== isLeaving) {
      this.#submit([...catalog.databases.keys(), ...catalog.retired.keys()]);
      return;
    }
    if (before.nodes !== nodes) this.#submit(catalog.retired.keys());
    if (before.catalog !== catalog) this.#submit(changedGroups(before.catalog, catalog));
  }

  get receiver(): PastReceiver {
    return this.#receiver;
  }

  /** Whether a part of a group's past may be on its way to this node. */
  isFetching(group: GroupId): boolean {
    const isNew = this.#unsettled.get(group)?.reason === null;
    return isNew || this.#isPaused(group) || this.#receiver.isBusy(group);
  }

  #tick(): void {
    const { agent, node, clock } = this.#parts;
    this.departures.tick();
    if (!agent.isCurrent) return;
    const absent = node.members.filter(
      (one) => one.id !== node.id && !node.isConnected(one.incarnation),
    );
    this.#absentSince = new Map(
      absent.map(({ incarnation }) => [
        incarnation,
        this.#absentSince.get(incarnation) ?? clock.now(),
      ]),
    );
    this.look();
    this.#submit(this.#givenUp.values().filter((group) => !this.#isPaused(group)));
    this.#givenUp.clear();
    for (const [group, { retryAt }] of this.#unsettled)
      if (retryAt <= clock.now()) this.#submit([group]);
    node.formerChanges.sweep((group) => {
      const settings = agent.catalog.databases.get(group)?.settings ?? null;
      return settings !== null && node.keepsChanges ? { ...settings, changes: true } : settings;
    });
  }

  #presenceOf({ incarnation }: Member): 'present' | 'absent' | 'lost' {
    const { node, clock } = this.#parts;
    const since = this.#absentSince.get(incarnation);
    if (since === undefined) return 'present';
    return clock.now() - since < node.replaceAfterMs ? 'absent' : 'lost';
  }

  #onSnapshot(group: GroupId): void {
    const { machines, formerChanges } = this.#parts.node;
    if (machines.get(group)?.changes.isOn === true) formerChanges.setMayLack(group, true);
    this.#receiver.onGap(group);
    this.#submit([group]);
  }

  /** Works on `groups` soon. One that is running now runs again. */
  #submit(groups: Iterable<GroupId>): void {
    const dueSince = this.#parts.clock.now();
    for (const group of groups) {
      const unsettled = this.#unsettled.get(group) ?? {
        group,
        dueSince,
        reason: null,
        pauses: new RetryPauses(PAUSES),
        retryAt: Infinity,
      };
      this.#unsettled.set(group, unsettled);
      this.#queue.submitAgain(group, () => this.#attempt(unsettled));
    }
  }

  /** Whether a group has failed, and a tick will submit it again. */
  #isPaused(group: GroupId): boolean {
    return Number.isFinite(this.#unsettled.get(group)?.retryAt);
  }

  async #attempt(unsettled: Unsettled): Promise<boolean> {
    const { clock, scope } = this.#parts;
    const { group, pauses } = unsettled;
    unsettled.retryAt = Infinity;
    try {
      await nextTurn(clock);
      scope.signal.throwIfAborted();
      const progress = await this.#settle(group);
      if (progress.kind === 'waiting') unsettled.reason = progress.reason;
      else if (!this.#queue.runsAgain(group)) this.#unsettled.delete(group);
      pauses.reset();
      return true;
    } catch (error) {
      scope.expect(error, isExternal);
      unsettled.reason = messageOf(error);
      unsettled.retryAt = clock.now() + pauses.next();
      return false;
    }
  }

  async #settle(group: GroupId): Promise<PastProgress> {
    const { agent, node } = this.#parts;
    const record = recordIn(agent.catalog, group);
    // The first look visits all groups.
    if (record === null || this.#seen === null) return DONE;
    if (record.endedMs !== null && !hasWindow(this.#parts, group)) return DONE;
    if (record.endedMs !== null) await whenRemoved(this.#parts, group);
    const historyNodes = historyNodesOf(agent.catalog, record, node.members);
    if (historyNodes.members.some(({ id }) => id === node.id))
      return this.#keep(record, historyNodes);
    const { isLeaving } = this.#seen;
    const hasCopy = (): boolean => node.held.has(group) || node.isVacating(group);
    const hasFiles = node.history.standingOf(group) !== 'none' || node.formerChanges.has(group);
    const records = node.history.records(group) || record.settings.changes || node.keepsChanges;
    // The `Mover` hands over the past of a copy that it deletes.
    if (hasCopy() ? !isLeaving || !records : !hasFiles) return DONE;
    if (historyNodes.kind === 'all' && historyNodes.moving.includes(node.incarnation))
      return { kind: 'waiting', reason: 'the database is moving' };
    if ((await this.handOver.give(group)) && !hasCopy()) await finished(node.discardPast(group));
    return DONE;
  }

  async #keep(record: DatabaseRecord, historyNodes: HistoryNodes): Promise<PastProgress> {
    const { history } = this.#parts.node;
    if (historyNodes.kind === 'some' && history.standingOf(record.id) === 'none') return DONE;
    const outcome = await this.#receiver.fetch(record.id, null);
    if (outcome.kind === 'failed') throw new QuorliteError('unavailable', outcome.reason);
    // A node that is only restarting may have the group, and needs no substitute.
    if (
      historyNodes.kind === 'some' &&
      historyNodes.members.every((one) => this.#presenceOf(one) !== 'absent')
    )
      await this.handOver.spread(record, historyNodes);
    if (outcome.kind !== 'partial') return DONE;
    // No look may notice a node that was away for only a moment.
    const { absent, reason } = outcome;
    const missed = this.#parts.node.members.filter(({ id }) => absent.includes(id));
    if (missed.some((one) => this.#presenceOf(one) === 'present'))
      throw new QuorliteError('unavailable', reason);
    return { kind: 'waiting', reason };
  }

  async #answer(question: PastQuestion): Promise<Uint8Array> {
    const json = (value: unknown): Uint8Array => encodeText(JSON.stringify(value));
    this.#parts.signal.throwIfAborted();
    switch (question.kind) {
      case 'read':
        return this.#sender.read(question);
      case 'offer':
        return json(await this.#sender.offer(question));
      case 'fetch': {
        const outcome = await this.#receiver.answer(question);
        // The asking node may be content with another keeper.
        if (outcome?.kind === 'failed' && !this.#isPaused(question.group))
          this.#submit([question.group]);
        return json(outcome);
      }
      case 'unkept':
        this.report.onUnkept(question);
        return json(null);
      case 'standing': {
        const { history } = this.#parts.node;
        const standing = history.standingOf(question.group);
        // The asking node may delete its undo if this one has it.
        if (standing === 'reserved') await finished(history.syncNames());
        return json(standing);
      }
      case 'leaving':
        return json(await this.#remaining());
    }
  }

  /** Describes what this leaving node has yet to hand over, or returns null. */
  async #remaining(): Promise<string | null> {
    const { agent, scope } = this.#parts;
    await agent.catchUp(STEP_MS);
    this.look();
    if (this.#unsettled.size > 0) await scope.sleep(LEAVING_MS);
    if (this.#seen?.isLeaving !== true) return 'its history';
    const records = [...this.#unsettled.values()].flatMap(({ group, reason }) => {
      const record = recordIn(agent.catalog, group);
      return record === null ? [] : { ...record, reason };
    });
    const named = records.slice(0, NAMES_MAX).map(({ name, endedMs, reason }) => {
      const what = `the ${endedMs === null ? 'history' : 'dropped or replaced content'} of ${name}`;
      return reason === null ? what : `${what} (${reason})`;
    });
    if (records.length > NAMES_MAX) named.push(`and ${records.length - NAMES_MAX} more`);
    return records.length === 0 ? null : named.join(', ');
  }
}

/** Returns the groups that have ended, or whose keepers may have changed. */
function changedGroups(before: Catalog, catalog: Catalog): GroupId[] {
  const ids = [
    ...catalog.databases.changedSince(before.databases),
    ...catalog.retired.changedSince(before.retired),
  ];
  const moved = ids.flatMap((id) => {
    const record = recordIn(catalog, id);
    const old = recordIn(before, id);
    const isSame = record?.placed === old?.placed && record?.endedMs === old?.endedMs;
    if (record === null || isSame) return [];
    // A load on all nodes leaves the keepers of the earlier groups as they are.
    const isPlaced = record.settings.copies > 0 || record.placed > 0;
    return isPlaced ? groupsOfLineage(catalog, record) : [id];
  });
  const relinked = catalog.layouts
    .keys()
    .filter((id) => catalog.layouts.get(id)?.epoch !== before.layouts.get(id)?.epoch);
  return [...moved, ...relinked];
}
