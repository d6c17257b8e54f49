import type { Clock } from '../../../base/pure/clock.ts';
import type { Packet } from '../../peer/transport.ts';
import { TOPIC } from '../../replica/topics.ts';

/** Counts the requests running on this node for one Raft group, and measures its idle time. */
export class Usage {
  readonly #clock: Pick<Clock, 'now'>;
  #count = 0;
  #endedAt: number;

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

  /** Milliseconds since the last request ended; 0 while one is under way. */
  get idleMs(): number {
    return this.#count > 0 ? 0 : this.#clock.now() - this.#endedAt;
  }
}
