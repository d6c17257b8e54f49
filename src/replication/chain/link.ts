import type { NodeId } from '../../base/pure/ids.ts';
import { type CompactedEntries, outgoingRunOf } from '../raft/compacted-entries.ts';
import type { Index } from '../raft/entry.ts';
import type { Log } from '../raft/log.ts';
import type { Outbox } from '../raft/outbox.ts';
import type { Acknowledge, ChainMessage } from './message.ts';
import type { ChainSettings } from './settings.ts';

/**
 * The replication state of a link. In `probe`, it sends empty messages to find where the logs
 * match. In `replicate`, it sends entries as flow control allows. In `snapshot`, it waits for a
 * snapshot transfer to end.
 */
type Stage = 'probe' | 'replicate' | 'snapshot';

/**
 * The sender pauses when its unacknowledged data reaches a size limit, called the window. To avoid
 * such pauses, it requests an acknowledgement this many times per window of data sent.
 */
const REPLIES_PER_WINDOW = 8;

/** A late reply to an earlier probe looks like a refusal, so the oldest entry is tried again. */
const OLDEST_TRIES_MAX = 3;

/** The part of a node's state that its links use. */
export interface LinkOwner {
  readonly settings: ChainSettings;
  readonly log: Log;
  readonly compacted: CompactedEntries;
  readonly outbox: Outbox<ChainMessage>;
  readonly now: number;
  readonly commit: Index;
  readonly isTail: boolean;
  envelope(to: NodeId): Pick<ChainMessage, 'from' | 'to' | 'epoch'>;
}

/**
 * Replicates the log to one other node, and sends nothing while that node is up to date. A link
 * lasts for one epoch, that is, until the chain is reconfigured.
 */
export class Link {
  readonly to: NodeId;
  stage: Stage = 'probe';
  /** The last log index that the other node has acknowledged as received. */
  received: Index = 0;
  /** The highest commit index that the other node has reported. */
  #commit: Index = 0;
  /** Index of the last entry sent, or null while the other node's log position is unknown. */
  sent: Index | null = null;
  /**
   * The last progress report sent to the other node, as a log index. If that node is a chain
   * member, this is the highest index that all earlier members have on disk. If that node is still
   * joining the chain, this is the commit index.
   */
  #told: Index = 0;
  #bytesSinceRequest = 0;
  #oldestTries = 0;
  /** When to request a reply again; null if no reply is outstanding. */
  retryAtMs: number | null = null;
  /**
   * Number of retries since the other node last replied. Failure detection counts retries instead
   * of time, so that a stall of this node does not make the other node look dead.
   */
  unanswered = 0;

  constructor(to: NodeId) {
    this.to = to;
  }

  /**
   * Forgets which entries the other node has, so that the link asks again. Called when the
   * connection opens or closes, because messages may have been lost or the node may have restarted.
   */
  reset(): void {
    if (this.stage === 'snapshot') return;
    this.#probe(null);
    this.received = 0;
    this.#commit = 0;
    this.#oldestTries = 0;
  }

  onAcknowledge({ received, commit, hasGap }: Acknowledge): void {
    this.unanswered = 0;
    if (this.stage === 'snapshot') return;
    if (hasGap) {
      // The other node missed a message. Prepare to resend the entries after index `received`.
      // Several replies may report the same gap, so do this only for the first of them.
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

  /**
   * Sends pending messages. `durable` is the highest log index that is on disk on this node and on
   * every node before it in the chain.
   */
  drive(state: LinkOwner, durable: Index): void {
    const { log, settings, now } = state;
    const isRetry = this.retryAtMs !== null && this.retryAtMs <= now;
    if (isRetry) {
      this.unanswered++;
      this.retryAtMs = null;
    }
    if (this.stage === 'probe' && this.retryAtMs === null) {
      this.#tryOldestKept(state);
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

  /** A restarted node reports only the entries that it knows as committed, and may have more. */
  #tryOldestKept({ log, compacted }: LinkOwner): void {
    const after = compacted.keptAfter(log.start.index);
    if (this.sent === null || this.sent >= after || after === log.start.index) return;
    if (this.#oldestTries++ < OLDEST_TRIES_MAX) this.sent = after;
  }

  #mayAdd({ log, settings }: LinkOwner): boolean {
    const { stage, sent, received } = this;
    if (stage !== 'replicate' || sent === null || sent >= log.last) return false;
    // The log cannot tell the size of compacted entries, so they travel one message at a time.
    if (sent < log.start.index) return received >= sent;
    return log.bytes(received, sent) < settings.windowBytes;
  }

  #send(
    state: LinkOwner,
    what: { readonly durable: Index; readonly hasEntries: boolean; readonly wantsReply: boolean },
  ): void {
    if (this.stage === 'snapshot') return;
    const { log, settings, commit } = state;
    // If we do not know where the other node's log ends, guess that it ends at our commit index.
    // Guess afresh each time. A stored guess could refer to an entry that compaction has since
    // removed from our log, and we would then send a snapshot that may not be needed.
    const isGuess = this.sent === null;
    const index = this.sent ?? commit;
    const bytesMax = what.hasEntries ? settings.appendBytesMax : 0;
    const run = outgoingRunOf(state, { after: index, bytesMax });
    if (run === null) {
      this.stage = 'snapshot';
      state.outbox.requestSnapshot({ to: this.to, minimum: log.start });
      return;
    }
    const { previous, entries, through, bytes } = run;
    this.#bytesSinceRequest += bytes;
    const wantsReply =
      what.wantsReply ||
      index < log.start.index ||
      this.#bytesSinceRequest * REPLIES_PER_WINDOW >= settings.windowBytes;
    if (wantsReply) this.#bytesSinceRequest = 0;
    state.outbox.send({
      kind: 'forward',
      ...state.envelope(this.to),
      previous,
      entries,
      durable: what.durable,
      commit,
      wantsReply,
    });
    if (!isGuess) this.sent = through;
    this.#told = state.isTail ? commit : what.durable;
  }
}
