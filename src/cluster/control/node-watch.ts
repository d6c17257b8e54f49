import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { GroupId, Incarnation } from '../../base/pure/ids.ts';
import { extendedMs } from '../../base/pure/silence.ts';
import { isOperational } from '../../base/system/failures.ts';
import type { Alarm } from '../../base/system/scope.ts';
import type { Member } from '../../replication/raft/config.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { movingIn } from '../catalog/placement/cohorts.ts';
import { Downtime } from '../catalog/placement/downtime.ts';
import { type Arrival, MoveProgress } from '../catalog/placement/move-progress.ts';
import { canEnd } from '../catalog/placement/next-moves.ts';
import { areSameNodes, type MoveVerdict, type Presence } from '../catalog/placement/placement.ts';
import { LocalUsage, type SizesCursor, type UsageReport } from './local-usage.ts';
import type { Parts } from './parts.ts';
import { Peers } from './peers.ts';

const TICK_MS = 500;

/** A longer time between two ticks means that this process was paused, and does not count. */
const GAP_MS = 5000;

/** How old reports may get on the catalog's leader, and on the others, which only show them. */
const AGE_MS = { leader: 1000, other: 5000 };

/** How long a decision waits for a node's report. */
const ANSWER_MS = 2000;

/** What this node knows of one member. */
interface Contact {
  report: Omit<UsageReport, 'sizes'> | null;
  /** The sizes that its present process has reported. */
  readonly sizes: Map<GroupId, number>;
  askedAt: number;
  asking: Promise<void> | null;
  /** Whether the last question failed. Nobody waits for the next one then. */
  isSilent: boolean;
}

/**
 * Measures what placement depends on: absences, free space, sizes, and the progress of moves. Every
 * node does that while a database has `copies`, so a new leader does not begin again.
 */
export class NodeWatch {
  readonly #parts: Parts;
  readonly #local: LocalUsage;
  readonly #peers: Peers<SizesCursor | null>;
  readonly #downtime: Downtime;
  readonly #contacts = new Map<Incarnation, Contact>();
  readonly #sizes = new Map<GroupId, number>();
  readonly #verdicts = new Map<GroupId, MoveVerdict>();
  #moves = new Map<GroupId, MoveProgress>();
  readonly #nextTick: Alarm;
  /** When `#nextTick` was set. */
  #tickSetAt = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#nextTick = parts.scope.alarm(() => {
      const elapsedMs = parts.clock.now() - this.#tickSetAt;
      this.#tick(elapsedMs > GAP_MS ? 0 : elapsedMs);
      this.start();
    });
    this.#local = new LocalUsage(parts);
    this.#downtime = new Downtime(parts.node.replaceAfterMs);
    this.#peers = new Peers(parts.node, TOPIC.usage, (cursor) =>
      Promise.resolve(encodeText(JSON.stringify(this.#local.report(cursor)))),
    );
  }

  /** The latest measurements. */
  get presence(): Presence {
    const { members, incarnation: self, opened } = this.#parts.node;
    const present = new Set([self, ...opened.transport.connected().map((one) => one.incarnation)]);
    const nodes = members.map(({ incarnation }) => incarnation);
    const freeBytes = new Map<Incarnation, number>();
    const received = new Map<Incarnation, ReadonlyMap<GroupId, number>>();
    for (const [node, { report }] of this.#contacts) {
      if (report === null) continue;
      freeBytes.set(node, report.freeBytes);
      received.set(node, new Map(report.arrivals.map(([id, { bytes }]) => [id, bytes])));
    }
    return {
      members,
      isPresent: (node) => present.has(node),
      lost: new Set(nodes.filter((node) => this.#downtime.isLost(node, present.has(node)))),
      sick: new Set(
        members.filter(({ id }) => opened.disks.isSick(id)).map((one) => one.incarnation),
      ),
      freeBytes,
      received,
      sizes: this.#sizes,
      verdicts: this.#verdicts,
    };
  }

  /** Asks the nodes whose reports are at least `ageMs` old. It never rejects. */
  async refresh(ageMs: number): Promise<void> {
    const { presence } = this;
    const now = this.#parts.clock.now();
    const awaited: Promise<void>[] = [];
    for (const member of presence.members) {
      const { incarnation: node, role } = member;
      if (role === 'witness' || !presence.isPresent(node)) continue;
      const first = { report: null, askedAt: -Infinity, asking: null, isSilent: false };
      const contact: Contact = this.#contacts.get(node) ?? { ...first, sizes: new Map() };
      this.#contacts.set(node, contact);
      if (contact.asking === null && now - contact.askedAt >= ageMs) {
        contact.askedAt = now;
        contact.asking = this.#ask(member, contact).finally(() => (contact.asking = null));
      }
      if (contact.asking !== null && !contact.isSilent) awaited.push(contact.asking);
    }
    await Promise.all(awaited);
  }

  /** Keeps measuring while a database has `copies`. Call it after each change of the catalog. */
  start(): void {
    const { agent, clock } = this.#parts;
    if (this.#nextTick.isSet || agent.catalog.cohorts.size === 0) return;
    this.#tickSetAt = clock.now();
    this.#nextTick.set(TICK_MS);
  }

  #tick(elapsedMs: number): void {
    const { node, agent } = this.#parts;
    const { presence } = this;
    const { members, voters } = node.host.config;
    const states = new Map(members.map(({ incarnation: one }) => [one, presence.isPresent(one)]));
    const reached = members.filter(
      (one) => voters.includes(one.id) && presence.isPresent(one.incarnation),
    );
    // A node that is cut off must not take all others for lost when it returns.
    if (2 * reached.length > voters.length) this.#downtime.note(states, elapsedMs);
    for (const one of this.#contacts.keys()) if (!states.has(one)) this.#contacts.delete(one);
    const { databases, newestId } = agent.catalog;
    if (this.#sizes.size > 2 * databases.size)
      for (const id of this.#sizes.keys())
        if (id <= newestId && !databases.has(id)) this.#forgetSize(id);
    this.#judgeMoves(presence, elapsedMs);
    this.#parts.scope.spawn(this.refresh(node.isLeader ? AGE_MS.leader : AGE_MS.other));
  }

  #judgeMoves(presence: Presence, elapsedMs: number): void {
    const { node, agent } = this.#parts;
    const before = this.#moves;
    this.#moves = new Map();
    this.#verdicts.clear();
    for (const { id, placed, placement } of node.isLeader ? movingIn(agent.catalog) : []) {
      if (placement === null || placement.goal === null || !canEnd(placement, presence)) continue;
      const { goal, settled } = placement;
      const known = before.get(id);
      const isSame =
        known?.placement.settled.index === settled.index &&
        areSameNodes(known.placement.goal ?? [], goal);
      const move = isSame ? known : new MoveProgress(placement);
      this.#moves.set(id, move);
      const verdict = move.judge(this.#arrivalsOf(id), {
        elapsedMs,
        bytes: this.#sizes.get(id) ?? 0,
      });
      if (verdict !== null) this.#verdicts.set(id, { ...verdict, placed });
    }
  }

  #arrivalsOf(group: GroupId): Map<Incarnation, Arrival> {
    const arrivals = new Map<Incarnation, Arrival>();
    for (const [node, { report }] of this.#contacts)
      for (const [id, arrival] of report?.arrivals ?? [])
        if (id === group) arrivals.set(node, arrival);
    return arrivals;
  }

  /** Returns the sizes on the nodes that are present. The largest counts, as a copy may lag. */
  #sizesOfCopies(group: GroupId): number[] {
    const { node, agent } = this.#parts;
    const holders = agent.catalog.databases.get(group)?.placement?.nodes ?? this.#contacts.keys();
    return [...holders]
      .filter((one) => one === node.incarnation || node.isConnected(one))
      .flatMap((one) => this.#contacts.get(one)?.sizes.get(group) ?? []);
  }

  #forgetSize(group: GroupId): void {
    this.#sizes.delete(group);
    for (const { sizes } of this.#contacts.values()) sizes.delete(group);
  }

  async #ask({ id }: Member, contact: Contact): Promise<void> {
    const { node, logger } = this.#parts;
    const cursor = contact.report?.cursor ?? null;
    try {
      const body =
        id === node.id
          ? null
          : await this.#peers.ask(id, cursor, { timeoutMs: extendedMs(ANSWER_MS, node) });
      const { sizes, ...report } =
        body === null ? this.#local.report(cursor) : (JSON.parse(decodeText(body)) as UsageReport);
      if (report.cursor.process !== cursor?.process) contact.sizes.clear();
      for (const [group, bytes] of sizes) {
        contact.sizes.set(group, bytes);
        this.#sizes.set(group, Math.max(bytes, ...this.#sizesOfCopies(group)));
      }
      contact.report = report;
      contact.isSilent = false;
    } catch (error) {
      this.#parts.scope.expect(error, isOperational);
      contact.isSilent = true;
      logger.debug?.('A node does not report its space', { node: id, reason: messageOf(error) });
    }
  }
}
