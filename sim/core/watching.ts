import type { NodeId } from '../../src/base/pure/ids.ts';
import { type Logger, silentLogger } from '../../src/base/pure/logger.ts';
import { UNEXPECTED_FAILURE } from '../../src/base/system/scope.ts';
import type { ChainMessage } from '../../src/replication/chain/message.ts';
import { decodeChainMessage } from '../../src/replication/peer/chain-codec.ts';
import type { Packet } from '../../src/replication/peer/transport.ts';
import type { Config } from '../../src/replication/raft/config.ts';
import type { Write } from '../../src/replication/raft/effects.ts';
import type { Index } from '../../src/replication/raft/entry.ts';
import type { Message } from '../../src/replication/raft/message.ts';
import type { Replica } from '../../src/replication/replica/replica.ts';
import type { Events } from '../common/events.ts';
import type { Lifetime } from '../common/lifetime.ts';
import { fold, hashText } from '../common/random.ts';
import { isBeatPacket, isConsensusPacket } from '../common/wire.ts';
import type { Counter } from './counters.ts';
import { type Hooks, hooksOf } from './hooks.ts';
import { stateOf } from './internals.ts';
import type { Oracle } from './oracle.ts';
import type { Participant } from './participant.ts';
import type { Trace } from './trace.ts';
import {
  type AppliedRange,
  type CoreChange,
  type CoreSummary,
  type CoreView,
  type JournalWrite,
  type Invariant,
  type Restart,
  type ServedRead,
  Violation,
  type WatchedNode,
  type World,
} from './watch.ts';

/**
 * Reading a node's full consensus status is slow, so it is skipped if the node looks unchanged. It
 * is still read once in this many calls of `onDrained`.
 */
const FULL_STATUS_EVERY = 16;

/** Dispatches events to the invariants, the trace and the coverage counters. */
export class Watch {
  readonly #world: World;
  readonly #drainCounts: number[] = [];
  readonly #hooks: Hooks;
  readonly #oracle: Oracle;
  readonly #trace: Trace;
  readonly #events: Events;
  readonly #count: (counter: Counter) => void;

  constructor(options: {
    readonly world: World;
    readonly invariants: readonly Invariant[];
    readonly oracle: Oracle;
    readonly trace: Trace;
    readonly events: Events;
    readonly count: (counter: Counter) => void;
  }) {
    this.#world = options.world;
    this.#hooks = hooksOf(options.invariants);
    this.#oracle = options.oracle;
    this.#trace = options.trace;
    this.#events = options.events;
    this.#count = options.count;
  }

  count(counter: Counter): void {
    this.#count(counter);
  }

  trace(node: number, sign: string, detail: string): void {
    this.#trace.add({ at: this.#world.now(), node, sign, detail });
  }

  /** Returns a logger that writes to the trace. */
  logger(node: number): Logger {
    const line = (message: string, fields: unknown = {}): void => {
      const text = `${message} ${JSON.stringify(fields)}`;
      this.trace(node, 'lg', text);
      if (message === UNEXPECTED_FAILURE) throw new Error(text);
    };
    return { ...silentLogger, info: line, warn: line, error: line, child: () => this.logger(node) };
  }

  /**
   * Calls `notify` when the simulation's clock reaches the current time of a simulated process. The
   * process's clock can be ahead, because a blocking disk call advances only that clock. If the
   * process crashes in the meantime, `notify` is not called.
   */
  when(lifetime: Lifetime | null, notify: () => void): void {
    if (lifetime === null || lifetime.time <= this.#events.now) {
      notify();
      return;
    }
    this.#events.at(lifetime.time, null, () => {
      if (lifetime.alive) notify();
    });
  }

  /**
   * Checks the invariants on a node's status. Call it only when the node has passed all new log
   * entries to its journal (its on-disk log). The checks learn about entries from journal writes,
   * so an earlier call could report a status with entries that the checks have not seen.
   */
  onDrained(node: Participant): void {
    const { replica, watched } = node;
    if (replica === null) return;
    if (watched.core?.role === 'leader') this.#onTurn(node, replica);
    if (!this.#mayHaveChanged(watched, replica)) return;
    const pendingRequests = replica.outstanding;
    const core = replica.core.status();
    this.when(node.lifetime, () => {
      watched.pendingRequests = pendingRequests;
      this.#onCore(watched, core);
    });
  }

  #onTurn(node: Participant, replica: Replica): void {
    const core = summaryOf(replica);
    this.when(node.lifetime, () => {
      for (const onTurn of this.#hooks.onTurn) onTurn(this.#world, node.watched, core);
    });
  }

  /**
   * Cheaply tests whether the node's consensus status may have changed. Only some fields are
   * compared. To catch changes in the other fields, it also returns true at regular intervals.
   */
  #mayHaveChanged({ core, number, pendingRequests }: WatchedNode, replica: Replica): boolean {
    const { core: raft, leadership } = replica;
    this.#drainCounts[number] = ((this.#drainCounts[number] ?? 0) + 1) % FULL_STATUS_EVERY;
    return (
      core === null ||
      // With chain replication, always return true. An idle chain node stops triggering this
      // method, so no later call would catch a change that this call missed.
      raft.protocol === 'chain' ||
      this.#drainCounts[number] === 0 ||
      // Every sample could meet a periodic request.
      (pendingRequests > 0 && replica.outstanding === 0) ||
      raft.commit !== core.commit ||
      raft.currentTerm !== core.term ||
      raft.config !== core.config ||
      leadership.role !== core.role ||
      leadership.leader !== core.leader
    );
  }

  #onCore(watched: WatchedNode, after: CoreView): void {
    const before = watched.core;
    if (before !== null && isSame(before, after)) return;
    watched.core = after;
    this.#noteChange(watched, before, after);
    const change: CoreChange = { before, after };
    for (const onCore of this.#hooks.onCore) onCore(this.#world, watched, change);
  }

  onWrite(node: Participant, write: Write): void {
    const { watched } = node;
    const core = node.replica === null ? null : summaryOf(node.replica);
    this.when(node.lifetime, () => {
      this.#onSubmitted(watched, { write, core });
    });
  }

  #onSubmitted(watched: WatchedNode, journalWrite: JournalWrite): void {
    const { write } = journalWrite;
    for (const onWrite of this.#hooks.onWrite) onWrite(this.#world, watched, journalWrite);
    const first = write.entries[0];
    if (first !== undefined && first.index <= watched.submitted.last)
      this.count('conflictsTruncated');
    if (write.compacted !== null) this.count('compactions');
    watched.submitted.apply(write);
    watched.pending.push(write);
  }

  onDurable(node: Participant, write: Write): void {
    const { watched } = node;
    this.when(node.lifetime, () => {
      watched.durable.apply(write);
      const at = watched.pending.indexOf(write);
      watched.pending.splice(0, at + 1);
      for (const onDurable of this.#hooks.onDurable) onDurable(this.#world, watched, write);
    });
  }

  onApply(node: Participant, range: Omit<AppliedRange, 'after'>): void {
    const { watched } = node;
    this.when(node.lifetime, () => {
      const applied = { ...range, after: watched.applied };
      for (const onApply of this.#hooks.onApply) onApply(this.#world, watched, applied);
      watched.applied = range.through;
    });
  }

  onExecute({ watched, replica, machine }: Participant): void {
    if (replica === null || machine === null) return;
    const { role, currentTerm: term } = replica.core;
    const status = { role, term, appliedTerm: replica.core.term(machine.applied) };
    for (const onExecute of this.#hooks.onExecute) onExecute(this.#world, watched, status);
  }

  onRead({ watched }: Participant): void {
    for (const onRead of this.#hooks.onRead) onRead(this.#world, watched);
  }

  onServed({ watched }: Participant, read: ServedRead): void {
    for (const onServed of this.#hooks.onServed) onServed(this.#world, watched, read);
  }

  /** Called when a node detects that its database is corrupted. */
  onDamaged({ number, watched }: Participant): void {
    // The only member of a group has no copy to repair from, so it is allowed to keep running.
    if (watched.hasCorruptPage && watched.core?.config.members.length === 1) return;
    if (watched.damaged) return;
    watched.damaged = true;
    this.count('damagesFound');
    this.trace(number, 'dm', `at applied index ${watched.applied}`);
  }

  /** Called when a snapshot at index `applied` has replaced the node's state. */
  onReplaced(node: Participant, applied: Index): void {
    const { watched, number } = node;
    const { damaged, applied: before } = watched;
    watched.applied = applied;
    watched.hasCorruptPage = false;
    watched.damaged = false;
    watched.replaced++;
    this.count('snapshotsInstalled');
    this.trace(number, 'in', String(applied));
    this.requireCorrectState(node);
    if (!damaged) return;
    this.count('damagesRepaired');
    if (applied >= this.#world.globalLog.lastChange(before)) return;
    throw new Violation(
      'I15',
      `${node.id} is repaired by a snapshot at index ${applied}, below its applied index ${before}`,
    );
  }

  /** Checks that a member's state matches the committed log. */
  requireCorrectState({ id, machine }: Participant): void {
    if (machine === null) return;
    this.#world.globalLog.requireDigest(machine.applied, machine.digest, id);
    const fault = this.#oracle.faultOf(machine);
    if (fault !== null) throw new Violation('I5', `State Machine Safety: on ${id}, ${fault}`);
  }

  onRestart(node: WatchedNode, restart: Restart): void {
    for (const onRestart of this.#hooks.onRestart) onRestart(this.#world, node, restart);
  }

  onSent(node: Participant, packet: Packet): void {
    const sent = chainMessageOf(packet);
    if (sent?.kind === 'version-query') this.count('versionQueries');
    if (sent?.kind === 'fenced') this.count('removalsAcknowledged');
    if (sent?.kind === 'forward') {
      this.when(node.lifetime, () => {
        for (const onForward of this.#hooks.onForward) onForward(this.#world, node.watched, sent);
      });
    }
    if (packet.kind !== 'raft') return;
    const { message } = packet;
    this.when(node.lifetime, () => {
      for (const onSend of this.#hooks.onSend) onSend(this.#world, node.watched, message);
    });
    if (message.kind === 'timeout-now' && node.replica !== null) {
      if (stateOf(node.replica.raft).fitness === 'limited') this.count('diskFullTransfers');
      if (node.isWitness) this.count('witnessTransfers');
    }
    if (message.kind === 'pre-vote-reply' && !message.granted) this.count('preVotesRefused');
    if (message.kind === 'vote-reply' && !message.granted) this.count('votesRefused');
  }

  onDelivered(node: number, from: NodeId, packet: Packet): void {
    const watched = this.#world.nodes[node];
    if (packet.kind === 'raft' && watched !== undefined) {
      for (const onReceive of this.#hooks.onReceive)
        onReceive(this.#world, watched, packet.message);
    }
    const key = packet.kind === 'raft' ? keyOf(packet.message) : packet.kind.length;
    this.#trace.add(
      { at: this.#world.now(), node, sign: '<-', detail: () => `${from} ${describe(packet)}` },
      key,
    );
  }

  #noteChange(node: WatchedNode, before: CoreView | null, after: CoreView): void {
    if (before?.role !== after.role || before.term !== after.term) {
      this.#trace.add({
        at: this.#world.now(),
        node: node.number,
        sign: signOfRole[after.role],
        detail: `term ${after.term}, last index ${after.last}, commit ${after.commit}`,
      });
      if (after.role === 'leader' && before?.role !== 'leader') this.count('elections');
    }
    if (before === null) return;
    if (before.recovering && !after.recovering) this.count('recoveringExits');
    if (before.config !== after.config) this.#noteConfig(node, before.config, after.config);
  }

  #noteConfig(node: WatchedNode, before: Config, after: Config): void {
    this.trace(node.number, 'cf', `${after.voters.join(' ')} | ${after.votersOutgoing.join(' ')}`);
    if (after.votersOutgoing.length > 0) this.count('jointConfigurations');
    if (after.voters.some((id) => before.learners.includes(id))) this.count('learnersPromoted');
  }
}

const signOfRole: Record<CoreView['role'], string> = {
  follower: 'F ',
  'pre-candidate': 'P ',
  candidate: 'C ',
  leader: 'L ',
  learner: 'N ',
};

function summaryOf({ core: raft }: Replica): CoreSummary {
  return { role: raft.role, term: raft.currentTerm, commit: raft.commit, config: raft.config };
}

function isSame(left: CoreView, right: CoreView): boolean {
  return (
    left.commit === right.commit &&
    left.last === right.last &&
    left.role === right.role &&
    left.term === right.term &&
    left.leader === right.leader &&
    left.first === right.first &&
    left.recovering === right.recovering &&
    left.config === right.config
  );
}

function keyOf(message: Message): number {
  return fold(hashText(message.kind), message.term);
}

function chainMessageOf(packet: Packet): ChainMessage | null {
  if (packet.kind !== 'note' || isBeatPacket(packet)) return null;
  return isConsensusPacket(packet) ? decodeChainMessage(packet.body, { from: '', to: '' }) : null;
}

function describe(packet: Packet): string {
  const ofChain = chainMessageOf(packet);
  if (ofChain !== null) {
    const { from: _from, to: _to, ...fields } = ofChain;
    return JSON.stringify(
      'entries' in fields ? { ...fields, entries: fields.entries.length } : fields,
    );
  }
  if (packet.kind !== 'raft') return packet.kind;
  const { message } = packet;
  const { kind, term } = message;
  switch (message.kind) {
    case 'append': {
      const { previous, entries, commit } = message;
      const from = `(${previous.term},${previous.index})`;
      return `append t${term} after ${from} +${entries.length} commit ${commit}`;
    }
    case 'append-reply':
      return `append-reply t${term} ${message.hint === null ? 'ok' : 'no'} ${message.index}`;
    case 'vote':
    case 'pre-vote':
      return `${kind} t${term} last (${message.last.term},${message.last.index})`;
    case 'vote-reply':
    case 'pre-vote-reply':
      return `${kind} t${term} ${message.granted ? 'yes' : 'no'}`;
    default:
      return `${kind} t${term}`;
  }
}
