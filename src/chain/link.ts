import type { NodeId } from '../base/ids.ts';
import type { Index } from '../raft/entry.ts';
import type { Acknowledge } from './message.ts';
import type { ChainState } from './state.ts';

/**
 * `probe`: sends empty messages to find where the logs match. `replicate`: sends entries within the
 * flow-control window. `snapshot`: waits for a snapshot transfer.
 */
type Stage = 'probe' | 'replicate' | 'snapshot';

/** Number of replies requested per flow-control window, so that the window does not fill up. */
const REPLIES_PER_WINDOW = 8;

/**
 * Replicates the log to one other node in one epoch. Sends nothing while that node is up to date.
 */
export class Link {
  readonly to: NodeId;
  stage: Stage = 'probe';
  /** The received and commit indexes that the other node last acknowledged. */
  received: Index = 0;
  #commit: Index = 0;
  /** The last entry that was sent; null before the first message. */
  sent: Index | null = null;
  /** The durable index (to a member) or commit index (to a joining node) that was sent last. */
  #told: Index = 0;
  #bytesSinceRequest = 0;
  /** When to request a reply again; null if no reply is outstanding. */
  retryAtMs: number | null = null;
  /**
   * Retries since the peer's last reply. Unlike elapsed time, this does not grow if this node
   * stalls.
   */
  unanswered = 0;

  constructor(to: NodeId) {
    this.to = to;
  }

  /** Restarts probing after a connection change: messages may be lost or the peer restarted. */
  reset(): void {
    if (this.stage === 'snapshot') return;
    this.#probe(null);
    this.received = 0;
    this.#commit = 0;
  }

  onAcknowledge({ received, commit, hasGap }: Acknowledge): void {
    this.unanswered = 0;
    if (this.stage === 'snapshot') return;
    if (hasGap) {
      // Do not restart the same probe: after a lost message, every reply reports the same gap.
      if (this.stage !== 'probe' || this.sent !== received) this.#probe(received);
      this.received = received;
      return;
    }
    if (received > this.received || commit > this.#commit) this.retryAtMs = null;
    this.received = Math.max(this.received, received);
    this.#commit = Math.max(this.#commit, commit);
    this.sent = Math.max(this.received, this.stage === 'probe' ? 0 : (this.sent ?? 0));
    this.stage = 'replicate';
  }

  /** Called when a snapshot transfer ends. After a failure the link waits until `retryAtMs`. */
  onSnapshotEnd(retryAtMs: number | null): void {
    if (this.stage !== 'snapshot') return;
    this.#probe(null);
    this.retryAtMs = retryAtMs;
  }

  /** Sends pending messages. `durable` is the index stored by all nodes from the head to here. */
  drive(state: ChainState, durable: Index): void {
    const { log, settings, now } = state;
    const isRetry = this.retryAtMs !== null && this.retryAtMs <= now;
    if (isRetry) {
      this.unanswered++;
      this.retryAtMs = null;
    }
    if (this.stage === 'probe' && this.retryAtMs === null) {
      this.#send(state, { durable, hasEntries: false, wantsReply: true });
    }
    if (this.stage === 'replicate') {
      while (this.#mayAdd(state)) {
        this.#send(state, { durable, hasEntries: true, wantsReply: false });
      }
      if (isRetry || (state.isTail ? state.commit : durable) > this.#told) {
        this.#send(state, { durable, hasEntries: false, wantsReply: isRetry });
      }
    }
    const isDone = this.stage === 'replicate' && this.#commit >= log.last;
    if (isDone || this.stage === 'snapshot') this.retryAtMs = null;
    else this.retryAtMs ??= now + settings.retryMs;
  }

  #probe(after: Index | null): void {
    this.stage = 'probe';
    this.sent = after;
    this.retryAtMs = null;
  }

  #mayAdd({ log, settings }: ChainState): boolean {
    const { stage, sent, received } = this;
    if (stage !== 'replicate' || sent === null || sent >= log.last) return false;
    return log.bytes(received, sent) < settings.windowBytes;
  }

  #send(
    state: ChainState,
    what: { readonly durable: Index; readonly hasEntries: boolean; readonly wantsReply: boolean },
  ): void {
    if (this.stage === 'snapshot') return;
    const { log, settings, commit } = state;
    // Do not remember a guessed index: once compacted, it would trigger a needless snapshot.
    const isGuess = this.sent === null;
    const index = this.sent ?? commit;
    const term = log.term(index);
    if (term === null) {
      this.stage = 'snapshot';
      state.outbox.requestSnapshot({ to: this.to, minimum: log.start });
      return;
    }
    const through = what.hasEntries ? log.throughWithin(index, settings.appendBytesMax) : index;
    this.#bytesSinceRequest += log.bytes(index, through);
    const wantsReply =
      what.wantsReply || this.#bytesSinceRequest * REPLIES_PER_WINDOW >= settings.windowBytes;
    if (wantsReply) this.#bytesSinceRequest = 0;
    state.outbox.send({
      kind: 'forward',
      ...state.envelope(this.to),
      previous: { index, term },
      entries: log.entries(index, through),
      durable: what.durable,
      commit,
      wantsReply,
    });
    if (!isGuess) this.sent = through;
    this.#told = state.isTail ? commit : what.durable;
  }
}
