import { ByteReader, ByteWriter, NO_BYTES } from '../../../base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import type { Answer, Calls } from '../../peer/calls.ts';
import type { Index, Position } from '../../raft/entry.ts';
import { isJoint } from '../../raft/quorum.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { isSettled } from '../membership/duties.ts';
import type { RestoredGroup } from '../node-ports.ts';

/** How long the leader waits for the other members to save an idle group's data to disk. */
const SETTLE_MS = 10_000;

/** An idle group can be unloaded only if its log, which stays in memory, is at most this large. */
const LOG_BYTES_MAX = 16_384;

/** An idle group that is about to be unloaded. Its log must end at `at` on all members. */
export interface Sleeping {
  readonly group: GroupId;
  readonly at: Position;
}

/** A follower's handlers for the leader's requests to unload an idle group from memory. */
export interface SleepHandlers {
  /**
   * Saves the group's data to disk. Calls `done` with the position of the last log entry, or with
   * null if the group cannot be unloaded now.
   */
  readonly settle: (group: GroupId, done: (at: Position | null) => void) => void;
  /** Unloads the group if it is still idle at the agreed log position. */
  readonly sleep: (sleeping: Sleeping) => void;
}

/**
 * The protocol that puts an idle group to sleep (unloads it from memory) on all members together.
 * The leader asks each member whether it has stored all entries and is idle. If all agree, the
 * leader tells them to sleep, and sleeps too. A member that misses this message gets no more
 * heartbeats and starts an election, which wakes the others.
 */
export class SleepAgreement {
  readonly #calls: Calls;
  readonly #channel: GroupId;

  /**
   * Every request between nodes must be addressed to a replication group. `channel` is the id of
   * the group to which this class addresses its requests. That group must always stay in memory.
   */
  constructor(calls: Calls, channel: GroupId, handlers: SleepHandlers) {
    this.#calls = calls;
    this.#channel = channel;
    for (const topic of [TOPIC.settle, TOPIC.settleWithHandoff])
      calls.handle(channel, topic, (_from, body, answer) => {
        onSettle(body, handlers, answer);
      });
    calls.handle(channel, TOPIC.sleep, (_from, body, answer) => {
      const sleeping = decode(body);
      if (sleeping !== null) handlers.sleep(sleeping);
      answer(null, NO_BYTES);
    });
  }

  /** Asks `members` whether an idle group may be unloaded. Calls `done` with true if all agree. */
  offer(members: readonly NodeId[], sleeping: Sleeping, done: (agreed: boolean) => void): void {
    let missing = members.length;
    let agreed = true;
    if (missing === 0) done(true);
    for (const member of members) {
      this.#call(member, TOPIC.settle, sleeping, (ok) => {
        agreed &&= ok;
        if (--missing === 0) done(agreed);
      });
    }
  }

  /** Tells `members` to unload the idle group from memory. Call it after all have agreed. */
  tell(members: readonly NodeId[], sleeping: Sleeping): void {
    for (const member of members) this.#call(member, TOPIC.sleep, sleeping, () => {});
  }

  #call(to: NodeId, topic: number, sleeping: Sleeping, done: (ok: boolean) => void): void {
    const question = { group: this.#channel, topic, body: encode(sleeping), timeoutMs: SETTLE_MS };
    this.#calls.call(to, question, ({ ok }) => {
      done(ok);
    });
  }
}

/** Whether the log contains commands after the given index. */
export function hasCommands({ raft }: Replica, after: Index): boolean {
  const from = Math.max(after, raft.first - 1);
  return raft.lastCommand(raft.last) > from;
}

/**
 * Returns the position of the last log entry if the group can be unloaded from memory now,
 * otherwise null. `hasMachine` tells whether the group's state machine is open. An open state
 * machine must apply all entries before the group can be unloaded. Nothing waits for the `excused`.
 */
export function sleepPosition(
  replica: Replica,
  hasMachine: boolean,
  excused: readonly NodeId[],
): Position | null {
  const { raft } = replica;
  const { last, commit, applied, durable, config, recovering } = raft.status();
  // The log begins after a snapshot that is still being installed, which a close would abandon.
  if (replica.applied < raft.first - 1) return null;
  const term = raft.term(last);
  const isShort = replica.logBytes <= LOG_BYTES_MAX;
  const isComplete =
    isShort && last === commit && (last === applied || !hasMachine) && last === durable;
  const isStable = isSettled(config, excused) && !isJoint(config);
  if (!isComplete || !isStable || recovering || !replica.isIdle || term === null) return null;
  return { index: last, term };
}

/**
 * Copies a replica's log before its group is unloaded. The copy has the same form as a log
 * recovered from the journal, so the group can later be reopened from it.
 */
export function logOf({ raft }: Replica): RestoredGroup {
  const { term, vote, first, last, commit } = raft.status();
  const start = first - 1;
  const config = raft.configAt(start);
  const mark = config === null ? null : { index: start, term: raft.term(start) ?? 0, config };
  // Copy each entry's bytes, so that they do not keep a larger shared buffer alive.
  const entries = raft
    .entries(start, last)
    .map((entry) => ({ ...entry, data: entry.data.slice() }));
  return { hardState: { term, vote }, mark, entries, commit, recovering: null };
}

/** Returns the last index and term of a log. */
export function endOf(log: RestoredGroup | null): Position {
  const { index, term } = log?.entries.at(-1) ?? log?.mark ?? { index: 0, term: 0 };
  return { index, term };
}

function onSettle(body: Uint8Array, { settle }: SleepHandlers, answer: Answer): void {
  const asked = decode(body);
  if (asked === null) {
    answer('invalid-request: Malformed sleep request', NO_BYTES);
    return;
  }
  settle(asked.group, (at) => {
    const isEqual = at?.index === asked.at.index && at.term === asked.at.term;
    const reason =
      "it is still in use on this node, or this node's log differs from the leader's log";
    answer(
      isEqual ? null : `not-ready: Cannot unload the database from memory: ${reason}`,
      NO_BYTES,
    );
  });
}

function encode({ group, at }: Sleeping): Uint8Array {
  return new ByteWriter(24).u53(group).u53(at.index).u53(at.term).copy();
}

function decode(body: Uint8Array): Sleeping | null {
  const reader = new ByteReader(body);
  const sleeping = { group: reader.u53(), at: { index: reader.u53(), term: reader.u53() } };
  return reader.failed ? null : sleeping;
}
