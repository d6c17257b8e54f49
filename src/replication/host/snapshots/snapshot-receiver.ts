import { must } from '../../../base/pure/assert.ts';
import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { hasCode, messageOf } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import { isOperational } from '../../../base/system/failures.ts';
import type { Scope } from '../../../base/system/scope.ts';
import type { PartialSnapshot } from '../../journal/partial-snapshot.ts';
import type { Snapshot, SnapshotOffer } from '../../journal/snapshot-file.ts';
import type { SnapshotStore } from '../../journal/snapshots.ts';
import type { Loan } from '../../journal/spares.ts';
import { isShrinking } from '../../journal/transfer-room.ts';
import type { SnapshotMark } from '../../raft/effects.ts';
import type { Index } from '../../raft/entry.ts';
import type { WitnessSnapshots } from '../handoff/snapshots.ts';
import { type AnswerPiece, EntryBlobFetch } from './entry-blob-fetch.ts';
import { applyPatch, pageHashesOf } from './snapshot-patch.ts';
import type { SnapshotAnswer, SnapshotPiece } from './snapshot-wire.ts';

const PASSED = 'the log has passed the snapshot meanwhile';

/** The replica operations needed to receive a snapshot. */
export interface IntakePort {
  /** Returns the commit index of this node's log. */
  commit(): Index;
  /** Whether the local database is damaged and needs a snapshot even if the log is complete. */
  repairing(): boolean;
  /** Returns the index of the last applied entry that may have changed the state. */
  applied(): Index;
  /** Returns the size of the state that a snapshot would replace, or 0. */
  stateBytes(): number;
  /** Requests a newer snapshot, because the offered one is older than the local state. */
  tooOld(): void;
  /** See `EntryBlobs.fetchForSnapshot`. Returns null if the group has no blobs. */
  fetchEntryBlobs(path: string): Promise<Disposable> | null;
  /** See `StateGuard.beforeSnapshot` and `StateGuard.onNoRoom`. */
  keepOldState(): Promise<Disposable> | null;
  onNoRoom(offered: Index): void;
  /** See `Spares.lend`. */
  borrow(loan: Loan): void;
  /** Deletes the snapshots that were received. */
  discard(): void;
  /** Installs the snapshot; calls `done` once the state machine has loaded it. */
  install(mark: SnapshotMark, path: string, done: (outcome: 'installed' | 'ignored') => void): void;
}

/** Receives snapshots in chunks, and resumes after a lost connection. */
export class SnapshotReceiver {
  readonly #group: GroupId;
  readonly #store: SnapshotStore;
  readonly #port: IntakePort;
  readonly #scope: Scope;
  readonly #fetch: EntryBlobFetch;
  readonly #witness: WitnessSnapshots | null;
  #finishing = false;
  /** The snapshot whose chunk was handled last. */
  #offered: { readonly index: Index; readonly size: number } | null = null;

  constructor(options: {
    readonly group: GroupId;
    readonly store: SnapshotStore;
    readonly port: IntakePort;
    readonly scope: Scope;
    /** Null unless this node is a witness. */
    readonly witness: WitnessSnapshots | null;
  }) {
    this.#group = options.group;
    this.#store = options.store;
    this.#port = options.port;
    this.#scope = options.scope;
    this.#fetch = new EntryBlobFetch(options.scope);
    this.#witness = options.witness;
  }

  /** Sets whether a snapshot is being installed. Other snapshots are rejected in the meantime. */
  finishing(finishing: boolean): void {
    this.#finishing = finishing;
  }

  /** Handles a snapshot chunk; `answer` is called exactly once. */
  onPiece(piece: SnapshotPiece, answer: (answer: SnapshotAnswer) => void): void {
    const pending = this.#fetch.takeAnswer();
    if (pending !== null) return answer(pending);
    if (piece.mark.index <= this.#port.commit() && !this.#port.repairing()) {
      // The local log already covers this snapshot, so the leader can continue with entries.
      answer({ kind: 'installed' });
      return;
    }
    if (piece.mark.index < this.#port.applied()) {
      // Installing this older snapshot would undo changes that clients may already have read.
      answer({ kind: 'refused', reason: 'the snapshot is older than the state it would replace' });
      this.#port.tooOld();
      return;
    }
    if (this.#finishing) {
      answer({ kind: 'refused', reason: 'a snapshot is already being installed' });
      return;
    }
    this.#offered = { index: piece.mark.index, size: piece.size };
    try {
      if (this.#witness === null || this.#witness.takesContent(piece)) this.#take(piece, answer);
      else this.#skipTo(piece, this.#witness, answer);
    } catch (cause) {
      this.#fail(cause, answer);
    }
  }

  /** Restarts the log of a witness at the snapshot's position. */
  #skipTo(piece: SnapshotPiece, witness: WitnessSnapshots, answer: AnswerPiece): void {
    this.#finishing = true;
    witness.beforeSkip(piece, () => {
      if (this.#scope.isStopped) this.#refuse('the database was closed', answer);
      else this.#install('', piece.mark, answer);
    });
  }

  #take(piece: SnapshotPiece, answer: (answer: SnapshotAnswer) => void): void {
    const shrinks = isShrinking(piece.size, this.#port.stateBytes());
    const received = this.#store.receive(this.#offer(piece), shrinks);
    if (received.have !== null) {
      this.#verify(received.have, piece.mark, answer);
      return;
    }
    const { partial } = received;
    const { offset, patch, nextBytes = 0 } = piece;
    const basis = patch && this.#store.readBasis(this.#group, { offset, length: patch.length });
    const bytes = patch ? applyPatch(patch, basis ?? NO_BYTES) : piece.bytes;
    if (bytes === null) {
      // Without hashes, the chunk comes whole, however often the basis changes.
      answer({ kind: 'continue', offset: partial.offset });
      return;
    }
    if (bytes.length > 0) partial.append({ offset, bytes });
    if (partial.isFull) this.#accept(partial, piece.mark, answer);
    else partial.whenSynced(() => answer(this.#askForNext(partial, nextBytes)));
  }

  #askForNext({ offset }: PartialSnapshot, length: number): SnapshotAnswer {
    const basis = length === 0 ? null : this.#store.readBasis(this.#group, { offset, length });
    if (basis === null) return { kind: 'continue', offset };
    return { kind: 'continue', offset, hashes: pageHashesOf(basis) };
  }

  #offer({ mark, hash, size }: SnapshotPiece): SnapshotOffer {
    const { index, term, config } = mark;
    return { id: hash, group: this.#group, position: { index, term }, config, size };
  }

  /** Verifies a snapshot that is already on disk, then installs it. */
  #verify(snapshot: Snapshot, mark: SnapshotMark, answer: (answer: SnapshotAnswer) => void): void {
    this.#finishing = true;
    this.#store.verify(snapshot, (error) => {
      if (error === null) this.#complete(snapshot.path, mark, answer);
      else this.#refuse(error.message, answer);
    });
  }

  #accept(
    partial: PartialSnapshot,
    mark: SnapshotMark,
    answer: (answer: SnapshotAnswer) => void,
  ): void {
    this.#finishing = true;
    this.#store.accept(partial, (error, snapshot) => {
      if (snapshot !== null) this.#complete(snapshot.path, mark, answer);
      else this.#fail(error ?? 'the snapshot could not be stored', answer);
    });
  }

  /** Installs a snapshot once its blobs are here. */
  #complete(path: string, mark: SnapshotMark, answer: AnswerPiece): void {
    const fetching = this.#port.fetchEntryBlobs(path);
    if (fetching === null) return this.#install(path, mark, answer);
    const refuse = (cause: unknown, end: AnswerPiece): void => this.#discard(cause, end);
    const install = (end: AnswerPiece): void => {
      if (mark.index >= this.#port.applied()) this.#install(path, mark, end);
      else refuse(PASSED, end);
    };
    this.#scope.spawn(this.#fetch.run(fetching, { install, refuse }, answer));
  }

  /** Refuses a snapshot that has arrived in full, and frees its space. */
  #discard(cause: unknown, answer: AnswerPiece): void {
    this.#port.discard();
    this.#fail(cause, answer);
  }

  #fail(cause: unknown, answer: AnswerPiece): void {
    if (hasCode(cause, 'disk-full')) this.#onNoRoom();
    this.#refuse(messageOf(cause), answer);
  }

  /** Reports the shortage, and borrows the journal's room for a snapshot that frees more. */
  #onNoRoom(): void {
    const { index, size } = must(this.#offered, () => 'No snapshot was offered');
    const stateBytes = this.#port.stateBytes();
    this.#port.onNoRoom(index);
    if (isShrinking(size, stateBytes))
      this.#port.borrow({ neededBytes: size, freedBytes: stateBytes - size });
  }

  #refuse(reason: string, answer: (answer: SnapshotAnswer) => void): void {
    this.#finishing = false;
    answer({ kind: 'refused', reason });
  }

  /** Installs a snapshot once the node has kept what it needs of the old state. */
  #install(path: string, mark: SnapshotMark, answer: AnswerPiece): void {
    const keeping = this.#port.keepOldState();
    if (keeping === null) return this.#replace(path, mark, answer);
    const onKept = (kept: Disposable): void => {
      // A database that closes during the installation never answers.
      const installing = this.#scope.child();
      installing.onStop(() => kept[Symbol.dispose]());
      const end: AnswerPiece = (said) => {
        installing.stop();
        answer(said);
      };
      if (this.#scope.isStopped) this.#refuse('the database was closed', end);
      else if (mark.index < this.#port.applied()) this.#discard(PASSED, end);
      else this.#replace(path, mark, end);
    };
    const onFailed = (error: unknown): void => {
      this.#scope.expect(error, isOperational);
      this.#discard(error, answer);
    };
    this.#scope.spawn(keeping.then(onKept, onFailed));
  }

  #replace(path: string, mark: SnapshotMark, answer: AnswerPiece): void {
    this.#port.install(mark, path, (outcome) => {
      this.#finishing = false;
      this.#store.discardPartials(this.#group, mark.index + 1);
      this.#scope.logger.info?.('Received a snapshot', { index: mark.index, outcome });
      answer({ kind: 'installed' });
    });
  }
}
