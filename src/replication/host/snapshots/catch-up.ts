import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { RetryPauses } from '../../../base/pure/polling.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { SnapshotRequest } from '../../raft/effects.ts';
import type { Index } from '../../raft/entry.ts';
import { makePatch, PATCHED_BYTES_MAX } from './snapshot-patch.ts';
import type { OutgoingSnapshot, Provided, TransferEnd } from './snapshot-source.ts';
import { decodeAnswer, encodePiece, type SnapshotAnswer } from './snapshot-wire.ts';

/** Timeout for sending one snapshot chunk, including the time to write and sync it remotely. */
const PIECE_TIMEOUT_MS = 20_000;

/** The last chunk also gets the time to check and install the snapshot at this rate. */
const INSTALLED_BYTES_PER_MS = 10_000;

/** Delay before retrying after a chunk got no response. */
const RETRY_MS = 200;

/** The transfer is aborted after this many consecutive chunks got no response. */
const LOST_MAX = 3;

/** The pauses after failed transfers in a row. A follower without room refuses each at once. */
const PAUSES = { pauseMs: 25, pauseMsMax: 2000 };

/** The operations that `CatchUp` needs to send a snapshot. */
export interface CatchUpPort {
  /** Provides a snapshot at index `minimum` or later, reusing an existing one if possible. */
  provide(minimum: Index, done: (outcome: Provided) => void): void;
  ask(
    to: NodeId,
    body: Uint8Array,
    timeoutMs: number,
    done: (answer: { readonly body: Uint8Array } | { readonly error: string }) => void,
  ): void;
  /** Keeps the log entries after `index` until `unpin`, because follower `to` will need them. */
  pin(to: NodeId, index: Index): void;
  unpin(to: NodeId): void;
  /** Whether the log takes much more memory or disk space than it should. */
  isLogOverlong(): boolean;
  /** Reports the end of a transfer. If it failed, the consensus core requests another transfer. */
  finished(to: NodeId, ok: boolean): void;
}

/** An ongoing transfer of a snapshot to one follower. */
interface Transfer {
  readonly to: NodeId;
  readonly snapshot: OutgoingSnapshot;
  /** Room for one chunk. */
  readonly buffer: Uint8Array;
  /** Whether the follower has asked for a chunk. */
  isAccepted: boolean;
  /** Whether the last chunk has been sent. Only then can the follower check the hash. */
  isSent: boolean;
}

/** The next chunk to send, and the number of consecutive failed attempts. */
interface Piece {
  readonly offset: number;
  readonly length: number;
  readonly lost: number;
  /** Those of the pages that the follower has in the chunk's place, if it has a basis. */
  readonly hashes?: Uint8Array | undefined;
}

/** Sends snapshots to followers that need entries which were removed from the log. */
export class CatchUp {
  readonly #port: CatchUpPort;
  readonly #scope: Scope;
  readonly #pieceBytes: number;
  readonly #sending = new Set<NodeId>();
  /** Has each follower whose latest transfer has failed. */
  readonly #pauses = new Map<NodeId, RetryPauses>();

  constructor(options: {
    readonly port: CatchUpPort;
    readonly scope: Scope;
    readonly pieceBytes: number;
  }) {
    this.#port = options.port;
    this.#pieceBytes = Math.min(options.pieceBytes, PATCHED_BYTES_MAX);
    this.#scope = options.scope;
  }

  /** Whether the latest transfer to a follower has failed. */
  hasFailed(to: NodeId): boolean {
    return this.#pauses.has(to);
  }

  /** Starts a transfer, unless one to this follower is under way, or has just failed. */
  start(request: SnapshotRequest): void {
    const { to, minimum } = request;
    if (this.#scope.isStopped || this.#sending.has(to)) return;
    this.#sending.add(to);
    this.#port.provide(minimum.index, (outcome) => {
      if ('error' in outcome) this.#report(to, outcome.error);
      else this.#open(to, outcome.snapshot);
    });
  }

  #open(to: NodeId, snapshot: OutgoingSnapshot): void {
    const buffer = new Uint8Array(Math.min(this.#pieceBytes, snapshot.size));
    const { index } = snapshot.mark;
    this.#port.pin(to, index);
    this.#scope.logger.info?.('Sending a snapshot', { node: to, index, bytes: snapshot.size });
    // Send an empty chunk first, to ask how much of this snapshot the follower already has.
    this.#send(
      { to, snapshot, buffer, isAccepted: false, isSent: false },
      { offset: 0, length: 0, lost: 0 },
    );
  }

  #send(transfer: Transfer, at: Piece): void {
    const { to, snapshot, buffer } = transfer;
    if (this.#scope.isStopped) return;
    const bytes = buffer.subarray(0, at.length);
    try {
      if (snapshot.read(bytes, at.offset) < at.length)
        throw new Error('the snapshot file is truncated');
    } catch (cause) {
      this.#end(transfer, 'unusable', messageOf(cause));
      return;
    }
    const { mark, hash, size } = snapshot;
    const isLast = at.offset + bytes.length === size;
    transfer.isSent ||= isLast;
    const { offset, hashes } = at;
    const content = hashes ? { bytes: NO_BYTES, patch: makePatch(bytes, hashes) } : { bytes };
    const body = encodePiece({ mark, hash, size, offset, nextBytes: this.#pieceBytes, ...content });
    const timeoutMs = PIECE_TIMEOUT_MS + (isLast ? Math.floor(size / INSTALLED_BYTES_PER_MS) : 0);
    this.#port.ask(to, body, timeoutMs, (answer) => {
      if ('error' in answer) this.#onLost(transfer, at.lost, answer.error);
      else this.#onAnswer(transfer, decodeAnswer(answer.body));
    });
  }

  #onLost(transfer: Transfer, lost: number, error: string): void {
    if (lost + 1 >= LOST_MAX) {
      this.#end(transfer, 'interrupted', error);
      return;
    }
    // The chunk may have arrived even though no response did. Send an empty chunk, which asks the
    // follower how many bytes it has received.
    this.#scope.after(RETRY_MS, () => {
      this.#send(transfer, { offset: 0, length: 0, lost: lost + 1 });
    });
  }

  #onAnswer(transfer: Transfer, answer: SnapshotAnswer): void {
    const { snapshot } = transfer;
    switch (answer.kind) {
      case 'continue': {
        transfer.isAccepted = true;
        const length = Math.min(this.#pieceBytes, snapshot.size - answer.offset);
        if (length <= 0)
          this.#end(
            transfer,
            'interrupted',
            `offset ${answer.offset} is beyond the end of the snapshot`,
          );
        else
          this.#send(transfer, { offset: answer.offset, length, lost: 0, hashes: answer.hashes });
        return;
      }
      case 'installed':
        this.#end(transfer, 'installed', null);
        return;
      case 'fetching':
        transfer.isSent = true;
        // This can take hours. The follower keeps what it fetches, so a second snapshot is quick.
        if (this.#port.isLogOverlong()) this.#port.unpin(transfer.to);
        this.#scope.after(RETRY_MS, () => this.#send(transfer, { offset: 0, length: 0, lost: 0 }));
        return;
      case 'refused':
        this.#end(transfer, endOfRefused(transfer), answer.reason);
    }
  }

  #end({ to, snapshot }: Transfer, end: TransferEnd, failure: string | null): void {
    snapshot.release(end);
    this.#report(to, failure);
  }

  #report(to: NodeId, failure: string | null): void {
    this.#port.unpin(to);
    if (failure === null) {
      this.#pauses.delete(to);
      this.#finish(to, true);
      return;
    }
    const pauses = this.#pauses.get(to) ?? new RetryPauses(PAUSES);
    this.#pauses.set(to, pauses);
    this.#scope.logger.warn?.('Cannot send a snapshot', { node: to, reason: failure });
    this.#scope.after(pauses.next(), () => this.#finish(to, false));
  }

  #finish(to: NodeId, ok: boolean): void {
    this.#sending.delete(to);
    this.#port.finished(to, ok);
  }
}

function endOfRefused({ isAccepted, isSent }: Transfer): TransferEnd {
  if (isSent) return 'unusable';
  return isAccepted ? 'interrupted' : 'declined';
}
