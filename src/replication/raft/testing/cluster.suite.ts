import { assert, must } from '../../../base/pure/assert.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { EMPTY_CONFIG } from '../config-codec.ts';
import type { Config, Member as ConfigMember } from '../config.ts';
import type { Effects } from '../effects.ts';
import type { Entry, Index, Term } from '../entry.ts';
import type { Message } from '../message.ts';
import type { RaftOptions } from '../raft.ts';
import { Member, emptyImage } from './member.suite.ts';
import type { Image } from './member.suite.ts';
import { printEffects } from './print.suite.ts';

/** Selects messages. An omitted field matches any value. */
export interface Filter {
  readonly from?: NodeId;
  readonly to?: NodeId;
  readonly kind?: Message['kind'];
}

/** A membership entry for `id` with made-up addresses. */
export function memberOf(id: NodeId, incarnation = '1'): ConfigMember {
  return {
    id,
    incarnation,
    peerAddress: `${id}:1`,
    clientAddress: `${id}:2`,
    role: 'voter',
    zone: '',
  };
}

/** Builds a configuration with the given voters and learners. */
export function configOf(voters: readonly NodeId[], learners: readonly NodeId[] = []): Config {
  const members = [...voters, ...learners].map((id) => memberOf(id));
  return { ...EMPTY_CONFIG, voters, learners, members };
}

/** Encodes a string for use as a command in tests. */
export function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/**
 * Builds a log from the term of each entry, starting at index 1, as in figure 7 of the Raft paper.
 */
export function logOf(terms: readonly Term[]): Entry[] {
  return terms.map((term, at) => ({
    index: at + 1,
    term,
    kind: 'normal',
    data: bytesOf(`${term}.${at + 1}`),
  }));
}

/**
 * A manually driven test cluster. Messages wait in `wire` until the test delivers them, and time
 * advances only when the test advances it.
 */
export class Cluster {
  readonly members: Map<NodeId, Member> = new Map();
  wire: Message[] = [];
  now = 0;
  /** A text log of what the members did, such as sending messages. Tests may clear it. */
  trace: string[] = [];
  readonly #cut = new Set<string>();
  readonly #reads = new Map<number, Index | 'failed'>();
  #onEffects: ((member: Member, effects: Effects) => void) | null = null;

  /** Creates a cluster of `voters` members named n1, n2, and so on. */
  static of(voters: number, options: Partial<RaftOptions> = {}): Cluster {
    const cluster = new Cluster();
    const ids = Array.from({ length: voters }, (_, at) => `n${at + 1}`);
    for (const id of ids) cluster.add(id, emptyImage(configOf(ids)), options);
    return cluster;
  }

  add(id: NodeId, image: Image, options: Partial<RaftOptions> = {}): Member {
    const port = {
      send: (message: Message) => this.#send(message),
      onEffects: (member: Member, effects: Effects) => this.#note(member, effects),
    };
    const member = new Member({ id, group: 0, ...options }, image, port, this.now);
    this.members.set(id, member);
    return member;
  }

  get(id: NodeId): Member {
    return must(this.members.get(id), () => `There is no node ${id}`);
  }

  /** Returns the role of a member. */
  role(id: NodeId): string {
    return this.get(id).raft.status().role;
  }

  /** Returns the running members that consider themselves leader, in ascending order of term. */
  leaders(): Member[] {
    return [...this.members.values()]
      .filter((member) => member.running && member.raft.status().role === 'leader')
      .sort((left, right) => left.raft.currentTerm - right.raft.currentTerm);
  }

  /** Returns the result of a read, or undefined if it is still pending. */
  read(context: number): Index | 'failed' | undefined {
    return this.#reads.get(context);
  }

  /** Sets a listener for the members' effects, such as messages to send and disk writes. */
  onEffects(listener: (member: Member, effects: Effects) => void): void {
    this.#onEffects = listener;
  }

  step(message: Message): void {
    const member = this.members.get(message.to);
    if (member === undefined || !member.running) return;
    member.raft.step(message, this.now);
    member.drain();
  }

  /** Delivers the pending messages and returns how many there were. Any replies stay pending. */
  deliver(filter: Filter = {}): number {
    const chosen = this.take(filter);
    for (const message of chosen) if (!this.#isCut(message)) this.step(message);
    return chosen.length;
  }

  /** Removes and returns the pending messages that match `filter`. */
  take(filter: Filter = {}): Message[] {
    const chosen = this.wire.filter((message) => matches(message, filter));
    this.wire = this.wire.filter((message) => !matches(message, filter));
    return chosen;
  }

  /** Completes writes and delivers messages until the cluster is idle, without advancing time. */
  stabilize(): void {
    for (let round = 0; round < 1000; round++) {
      for (const member of this.running()) {
        if (!member.autoIo) continue;
        member.finishWrites();
        member.drain();
      }
      if (this.deliver() === 0) return;
    }
    throw new Error('The cluster did not become idle');
  }

  /** Runs the timers that are due on member `id`, without advancing time. */
  tick(id: NodeId): void {
    const member = this.get(id);
    member.raft.tick(this.now);
    member.drain();
  }

  /** Advances the time and ticks only member `id`, until a timeout changes its role or term. */
  timeout(id: NodeId): void {
    const member = this.get(id);
    const { role, term } = member.raft.status();
    for (let round = 0; round < 100; round++) {
      this.now = Math.max(this.now, member.raft.deadline());
      this.tick(id);
      const after = member.raft.status();
      if (after.role !== role || after.term !== term) return;
    }
    throw new Error(`${id} is still ${role} in term ${term} after its timeout`);
  }

  /** Advances the time, ticking each member at its deadlines and delivering messages instantly. */
  run(ms: number): void {
    const end = this.now + ms;
    this.stabilize();
    for (let round = 0; round < 100_000; round++) {
      const due = Math.min(...this.running().map((member) => member.raft.deadline()));
      if (due > end) break;
      this.now = Math.max(this.now, due);
      for (const member of this.running()) {
        if (member.raft.deadline() <= this.now) this.tick(member.id);
      }
      this.stabilize();
    }
    this.now = end;
  }

  /** Elects member `id` as leader, and runs the cluster briefly so that the followers catch up. */
  elect(id: NodeId): Member {
    this.timeout(id);
    this.stabilize();
    this.run(10);
    const member = this.get(id);
    if (this.role(id) !== 'leader')
      throw new Error(`${id} was not elected; its role is ${this.role(id)}`);
    return member;
  }

  propose(id: NodeId, ...commands: string[]): ReturnType<Member['raft']['propose']> {
    const member = this.get(id);
    const { refusal } = member.raft;
    const result = member.raft.propose(commands.map(bytesOf));
    assert(
      (result.ok ? null : result.reason) === refusal,
      () => `The proposal result on ${id} differs from the predicted refusal: ${refusal}`,
    );
    member.drain();
    return result;
  }

  readIndex(id: NodeId, context: number): void {
    const member = this.get(id);
    member.raft.readIndex(context);
    member.drain();
  }

  /** Blocks all messages between the given groups of nodes. */
  partition(...groups: readonly (readonly NodeId[])[]): void {
    for (const left of groups) {
      for (const right of groups) {
        if (left === right) continue;
        for (const from of left) for (const to of right) this.#cut.add(`${from}>${to}`);
      }
    }
    this.wire = this.wire.filter((message) => !this.#isCut(message));
  }

  /** Blocks messages between two nodes in one direction only. */
  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(`${from}>${to}`);
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Crashes member `id`. If `noticed` is true, the others see its connections close. */
  crash(id: NodeId, noticed = false): void {
    this.get(id).crash();
    this.wire = this.wire.filter((message) => message.from !== id && message.to !== id);
    if (!noticed) return;
    for (const member of this.running()) {
      member.raft.connectionClosed(id);
      member.drain();
    }
  }

  restart(id: NodeId): void {
    const member = this.get(id);
    member.restart(this.now);
    member.drain();
    for (const other of this.running()) this.connect(other.id, id);
  }

  /** Reports a new connection to both members. */
  connect(left: NodeId, right: NodeId): void {
    if (left === right) return;
    for (const [id, peer] of [[left, right] as const, [right, left] as const]) {
      const { raft } = this.get(peer);
      this.get(id).raft.connectionOpened(peer, raft.status().recovering);
      this.get(id).drain();
    }
  }

  /** Transfers a snapshot between two members. Returns whether the receiver installed it. */
  snapshot(from: NodeId, to: NodeId): boolean {
    const [sender, receiver] = [this.get(from), this.get(to)];
    sender.wantedSnapshots = sender.wantedSnapshots.filter((request) => request.to !== to);
    const installed = receiver.receiveSnapshot(sender);
    receiver.drain();
    sender.raft.snapshotStatus(to, true);
    sender.drain();
    return installed;
  }

  running(): Member[] {
    return [...this.members.values()].filter((member) => member.running);
  }

  #send(message: Message): void {
    if (!this.#isCut(message)) this.wire.push(message);
  }

  #isCut({ from, to }: Message): boolean {
    return this.#cut.has(`${from}>${to}`);
  }

  #note(member: Member, effects: Effects): void {
    this.trace.push(...printEffects(member, effects));
    for (const { context, index } of effects.reads) this.#reads.set(context, index);
    for (const context of effects.failedReads) this.#reads.set(context, 'failed');
    this.#onEffects?.(member, effects);
  }
}

function matches(message: Message, filter: Filter): boolean {
  return (
    (filter.from === undefined || filter.from === message.from) &&
    (filter.to === undefined || filter.to === message.to) &&
    (filter.kind === undefined || filter.kind === message.kind)
  );
}
