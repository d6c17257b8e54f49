/**
 * Provides the snapshots that a group sends. A snapshot is read straight from the state machine if
 * that is possible, and from a temporary file otherwise. Transfers share the newest one. It is
 * closed after the last of them, or a while later if that one may be resumed.
 */

import { type FileHash, hashFile } from '../../../base/disk/hash-file.ts';
import type { Clock } from '../../../base/pure/clock.ts';
import { messageOf } from '../../../base/pure/errors.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Snapshot } from '../../journal/snapshot-file.ts';
import type { SnapshotStore } from '../../journal/snapshots.ts';
import type { SnapshotMark } from '../../raft/effects.ts';
import type { Index } from '../../raft/entry.ts';
import type { Machine, SnapshotView } from '../../replica/machine.ts';
import type { Replica } from '../../replica/replica.ts';

/** How long a snapshot is kept after an interrupted transfer. A node can restart in that time. */
const RESUME_MS = 60_000;

/**
 * How long a snapshot is offered that nobody accepts. The next one may be smaller, and an old one
 * keeps old pages. Each must be hashed, so a large one stays a millisecond for each 50 kB.
 */
const OFFER_MS = 10_000;
const OFFERED_BYTES_PER_MS = 50_000;

/**
 * How a transfer ended. `declined`: the receiver has refused its beginning. `unusable`: the
 * snapshot was unreadable, or refused when complete.
 */
export type TransferEnd = 'installed' | 'interrupted' | 'declined' | 'unusable';

/** A snapshot for one transfer, which must call `release` once. */
export interface OutgoingSnapshot extends Pick<SnapshotView, 'read'> {
  readonly mark: SnapshotMark;
  /** SHA-256, 64 hexadecimal digits. */
  readonly hash: string;
  readonly size: number;
  release(end: TransferEnd): void;
}

/** A snapshot, or the reason why there is none. */
export type Provided = { readonly snapshot: OutgoingSnapshot } | { readonly error: string };

/** What a `SnapshotSource` uses. */
export interface SnapshotSourceParts {
  readonly replica: Replica;
  readonly machine: Machine;
  readonly store: SnapshotStore;
  readonly clock: Clock;
  readonly scope: Scope;
}

interface Taken extends Pick<OutgoingSnapshot, 'mark' | 'hash' | 'size'> {
  readonly view: SnapshotView;
  transfers: number;
  /** The time at which the snapshot is closed, unless a transfer uses it. */
  expiresAt: number;
}

/** The outgoing snapshots of one group. */
export class SnapshotSource {
  readonly #parts: SnapshotSourceParts;
  readonly #closing = { cancelled: false };
  readonly #open = new Set<SnapshotView>();
  readonly #waiting: ((outcome: Provided) => void)[] = [];
  #newest: Taken | null = null;
  readonly #expiry: Alarm;
  #isTaking = false;
  #isPaused = false;
  /** Set after a snapshot has failed. Heavy writing can end every view, but not a file. */
  #needsFile = false;
  #founding: Snapshot | null = null;

  constructor(parts: SnapshotSourceParts) {
    this.#parts = parts;
    this.#expiry = parts.scope.alarm(() => this.#dropNewest());
    parts.scope.onStop(() => this.#closeAll());
  }

  /** Provides a snapshot at `minimum` or later. The log has every entry that follows it. */
  provide(minimum: Index, done: (outcome: Provided) => void): void {
    const { replica, clock } = this.#parts;
    const newest = this.#newest;
    if (newest !== null && newest.mark.index >= Math.max(minimum, replica.core.first - 1)) {
      const snapshot = this.#lend(newest);
      clock.defer(() => done({ snapshot }));
      return;
    }
    this.#waiting.push(done);
    this.#take();
  }

  /**
   * Notes the snapshot from which the group begins. A view of that state has the same bytes, so the
   * first one is not hashed. Its transfers read it from its start, and the receivers verify it.
   */
  onFounded(snapshot: Snapshot): void {
    this.#founding = snapshot;
  }

  /** Takes no snapshot until `resume`. Call it before the state machine's content is replaced. */
  pause(): void {
    this.#isPaused = true;
    this.#dropNewest();
  }

  resume(): void {
    this.#isPaused = false;
    this.#take();
  }

  /** Closes all snapshots, also those in use. Callers that wait get no answer. */
  #closeAll(): void {
    this.#closing.cancelled = true;
    this.pause();
    for (const view of this.#open) this.#close(view);
  }

  #take(): void {
    if (this.#isTaking || this.#isPaused || this.#waiting.length === 0) return;
    const { replica, machine } = this.#parts;
    this.#isTaking = true;
    this.#dropNewest();
    // Prevent log compaction until the transfers have pinned the snapshot's index.
    replica.pin('snapshot', replica.core.first - 1);
    if (this.#needsFile || machine.viewSnapshot === undefined) this.#writeFile();
    else machine.viewSnapshot((view) => (view === null ? this.#writeFile() : this.#hash(view)));
  }

  #writeFile(): void {
    const { replica, machine, store } = this.#parts;
    const local = store.begin(replica.group);
    this.#needsFile = false;
    this.#founding = null;
    machine.snapshot(local.path, (outcome) => {
      let view: SnapshotView;
      try {
        if (!outcome.ok) throw new Error(outcome.reason);
        view = { index: outcome.index, ...store.read(local) };
      } catch (error) {
        store.abandon(local);
        this.#answer(() => ({ error: messageOf(error) }));
        return;
      }
      this.#hash(view);
    });
  }

  #hash(view: SnapshotView): void {
    const { replica, clock } = this.#parts;
    if (this.#closing.cancelled) {
      view.close();
      return;
    }
    this.#open.add(view);
    const fail = (error: string): void => {
      this.#close(view);
      this.#answer(() => ({ error }));
    };
    const mark = replica.core.markAt(view.index);
    if (mark === null) {
      clock.defer(() => fail('the log no longer contains the entry of the snapshot'));
      return;
    }
    const offer = (found: FileHash): void => {
      const expiresAt = clock.now() + offerMsOf(found);
      const taken = { ...found, mark, view, transfers: 0, expiresAt };
      this.#newest = taken;
      this.#answer(() => ({ snapshot: this.#lend(taken) }));
    };
    const founding = this.#founding;
    this.#founding = null;
    // The first step is deferred, so that `provide` never answers within a turn of the replica.
    clock.defer(() => {
      if (founding?.position.index === view.index)
        return offer({ hash: founding.id, size: founding.size });
      hashFile(view, clock, this.#closing, (error, found) => {
        if (found !== null) return offer(found);
        this.#needsFile = true;
        fail(messageOf(error));
      });
    });
  }

  #answer(outcome: () => Provided): void {
    if (this.#closing.cancelled) return;
    this.#isTaking = false;
    // All transfers are counted before the first can end, and close the snapshot.
    const answers = this.#waiting.splice(0).map((done) => ({ done, provided: outcome() }));
    for (const { done, provided } of answers) done(provided);
    this.#parts.replica.unpin('snapshot');
  }

  #lend(taken: Taken): OutgoingSnapshot {
    const { mark, hash, size, view } = taken;
    taken.transfers++;
    this.#expiry.cancel();
    return {
      mark,
      hash,
      size,
      read: (into, position) => view.read(into, position),
      release: (end) => this.#release(taken, end),
    };
  }

  #release(taken: Taken, end: TransferEnd): void {
    taken.transfers--;
    const isUnused = taken.transfers === 0;
    const now = this.#parts.clock.now();
    if (end === 'unusable') this.#needsFile = true;
    if (end === 'interrupted') taken.expiresAt = now + RESUME_MS;
    // A receiver that declines is back, so the time for its restart no longer applies.
    if (end === 'declined') taken.expiresAt = Math.min(taken.expiresAt, now + offerMsOf(taken));
    if (taken !== this.#newest) {
      if (isUnused) this.#close(taken.view);
    } else if (end === 'unusable' || (end === 'installed' && isUnused)) this.#dropNewest();
    else if (isUnused) this.#expiry.reset(Math.max(0, taken.expiresAt - now));
  }

  /** Gives the newest snapshot to no further transfer. */
  #dropNewest(): void {
    this.#expiry.cancel();
    if (this.#newest?.transfers === 0) this.#close(this.#newest.view);
    this.#newest = null;
  }

  #close(view: SnapshotView): void {
    if (this.#open.delete(view)) view.close();
  }
}

function offerMsOf({ size }: Pick<FileHash, 'size'>): number {
  return OFFER_MS + size / OFFERED_BYTES_PER_MS;
}
