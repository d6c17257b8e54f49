import type { Clock, Timer } from '../../../base/pure/clock.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import { hasQuorum } from '../../raft/quorum.ts';
import type { HostedGroup, HostedGroups } from './hosted-group.ts';

/** This many groups wake at a time. Their elections share the syncs of the journal. */
export const WAKING_MAX = 16;

/** After this long, a wake no longer counts, so that a group without a leader blocks none. */
const STUCK_MS = 2000;

/** Interval between checks for free places, while any group waits. */
const CHECK_MS = 5;

/** The waiting groups are refused if no other has left the memory for this long. */
const NO_ROOM_MS = 15_000;

/** What `WakeQueue` needs from the owner of the groups. */
export interface WakeQueuePort {
  readonly clock: Clock;
  /** While this many groups are in memory, no request wakes another. */
  readonly openMax: number;
  /** Whether `id` is this node, or is connected to it. */
  isPresent(id: NodeId): boolean;
  /** Makes the group available to clients. */
  wake(hosted: HostedGroup): void;
}

/**
 * Wakes the groups that requests wait for, a few at a time and in order. A wake opens files on
 * every member and holds an election. Hundreds at once would all outlast their election timeouts.
 */
export class WakeQueue {
  /** A replaceable callback that fails the requests which wait for a group. */
  onRefused: (group: GroupId, error: QuorliteError) => void = () => {};
  readonly #groups: HostedGroups;
  readonly #port: WakeQueuePort;
  readonly #waiting = new Set<HostedGroup>();
  /** The groups that are waking, each with the time at which it began. */
  readonly #started = new Map<HostedGroup, number>();
  /** When the queue was last empty, or last started a wake. */
  #movedAt = 0;
  #timer: Timer | null = null;

  constructor(groups: HostedGroups, port: WakeQueuePort) {
    this.#groups = groups;
    this.#port = port;
  }

  /** Wakes a sleeping group now, or when its turn comes. */
  add(hosted: HostedGroup): void {
    if (this.#waiting.size === 0) this.#movedAt = this.#port.clock.now();
    this.#waiting.add(hosted);
    if (this.#timer === null) this.#advance();
  }

  /** Takes a group out of the queue. Returns whether it was waiting. */
  delete(hosted: HostedGroup): boolean {
    return this.#waiting.delete(hosted);
  }

  close(): void {
    this.#waiting.clear();
    this.#timer?.cancel();
  }

  #advance(): void {
    const { clock, openMax } = this.#port;
    const now = clock.now();
    for (const [hosted, since] of this.#started)
      if (now - since >= STUCK_MS || !this.#isWaking(hosted)) this.#started.delete(hosted);
    for (const hosted of this.#waiting) {
      if (this.#started.size >= WAKING_MAX || this.#groups.awake.size >= openMax) break;
      this.#waiting.delete(hosted);
      this.#started.set(hosted, now);
      this.#movedAt = now;
      this.#port.wake(hosted);
    }
    if (now - this.#movedAt >= NO_ROOM_MS) this.#refuseAll();
    if (this.#waiting.size === 0) return;
    this.#timer ??= clock.after(CHECK_MS, () => {
      this.#timer = null;
      this.#advance();
    });
  }

  /** Whether the group is being opened, or is in an election that can succeed. */
  #isWaking({ stage, open, isReady }: HostedGroup): boolean {
    if (open === null) return stage === 'waking';
    if (!isReady) return true;
    const { replica } = open.group;
    if (replica.isLeader ? replica.isReady : replica.leadership.leader !== null) return false;
    return hasQuorum(replica.core.config, (id) => this.#port.isPresent(id));
  }

  #refuseAll(): void {
    const text =
      `Cannot open the database: ${this.#groups.awake.size} others are in use on this node, ` +
      'and its limit on open files allows no more. Raise the limit (ulimit -n, LimitNOFILE)';
    for (const { plan } of this.#waiting)
      this.onRefused(plan.group, new QuorliteError('overloaded', text));
    this.#waiting.clear();
  }
}
