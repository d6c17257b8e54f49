import type { Clock } from '../../../base/pure/clock.ts';
import type { Packet } from '../../peer/transport.ts';
import type { Machine } from '../../replica/machine.ts';
import { TOPIC } from '../../replica/topics.ts';

/** When a group sleeps. */
export interface SleepTimes {
  /** The time without a request. */
  readonly sleepAfterMs: number;
  /** The longest that a group stays awake for its next commit. Default: 90 `sleepAfterMs`. */
  readonly awaitsCommitMs?: number | undefined;
}

const AWAITS_COMMIT_FACTOR = 90;

/**
 * The pauses between commits that keep a group awake, in units of `sleepAfterMs`. Shorter ones
 * belong to one visit. After longer ones, each commit has had its own checkpoint anyway. The first
 * in a row may be chance, and counts only if it is short.
 */
const PAUSE = { min: 0.5, firstMax: 2, max: 12 };

/** Each such pause keeps the group awake for this multiple of it, on top of what is left. */
const PAUSE_CREDIT = 2;

/** Counts the requests running on this node for one Raft group, and measures its idle time. */
export class Usage {
  readonly #clock: Pick<Clock, 'now'>;
  #count = 0;
  #endedAt: number;
  #committedAt = -Infinity;
  /** Whether the last pause between two visits was within `PAUSE`. */
  #hasPaused = false;
  #awaitsCommitUntil = -Infinity;

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
    this.#endedAt = clock.now();
  }

  /** Records the start of a request. The caller must call `end` when the request finishes. */
  begin(): void {
    this.#count++;
  }

  end(): void {
    this.#count--;
    this.#endedAt = this.#clock.now();
  }

  /** Counts a packet as a request if another node has sent it for one of its own clients. */
  onPacket(packet: Packet): void {
    const isForwarded =
      packet.kind === 'call' && (packet.topic === TOPIC.read || packet.topic === TOPIC.propose);
    const isRead = packet.kind === 'raft' && packet.message.kind === 'read-request';
    if (isForwarded || isRead) this.#endedAt = this.#clock.now();
  }

  /** Notes a commit. All members see the same ones, so a new leader expects the next one too. */
  onCommit({ hasResidentWriter }: Pick<Machine, 'hasResidentWriter'>, times: SleepTimes): void {
    const { sleepAfterMs, awaitsCommitMs = AWAITS_COMMIT_FACTOR * sleepAfterMs } = times;
    const now = this.#clock.now();
    const pauseMs = now - this.#committedAt;
    const counts = pauseMs >= PAUSE.min * sleepAfterMs && pauseMs <= PAUSE.max * sleepAfterMs;
    const recurs = counts && (this.#hasPaused || pauseMs <= PAUSE.firstMax * sleepAfterMs);
    const leftMs = Math.max(0, this.#awaitsCommitUntil - now);
    const earnedMs = hasResidentWriter ? Infinity : leftMs + (recurs ? PAUSE_CREDIT * pauseMs : 0);
    if (pauseMs >= PAUSE.min * sleepAfterMs) this.#hasPaused = counts;
    this.#committedAt = now;
    this.#awaitsCommitUntil = now + Math.min(earnedMs, awaitsCommitMs);
  }

  /** Whether the commits so far let the group expect another. */
  get awaitsCommit(): boolean {
    return this.#clock.now() < this.#awaitsCommitUntil;
  }

  /** Milliseconds since the last request ended; 0 while one is under way. */
  get idleMs(): number {
    return this.#count > 0 ? 0 : this.#clock.now() - this.#endedAt;
  }
}
