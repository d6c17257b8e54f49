import type { Clock } from '../../base/pure/clock.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { Settle } from '../../base/pure/settle.ts';
import { nextTurn } from '../../base/system/waiting.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { SnapshotOutcome, SnapshotView } from '../../replication/replica/machine.ts';
import type { BaseFile } from '../../sqlite/pages/base-file.ts';
import { CopyView } from '../../sqlite/pages/copy-view.ts';
import type { MainFile } from '../../sqlite/pages/main-file.ts';
import { type KeptState, plainState } from '../../sqlite/pages/readers.ts';
import type { CheckpointInfo } from '../../sqlite/pages/state-record.ts';
import { PinnedPages } from '../../sqlite/pages/versioned-pages.ts';
import type { PageVersions } from '../../sqlite/pages/versions.ts';
import type { BackupContent } from '../../sqlite/request/backup.ts';
import { filePieces, needsSqlite } from '../state/backup.ts';
import { failureOf, moved } from '../state/failure.ts';
import type { LongBackup, LongWork } from '../state/long-work.ts';
import { makeChannel, receivePieces } from '../state/piece-channel.ts';
import { HeldStates } from './held-states.ts';
import { OldVersions } from './old-versions.ts';

/** A backup in progress. */
export interface BegunBackup {
  /** Index of the newest entry that the backup includes. */
  readonly index: Index;
  readonly pieces: AsyncIterable<Uint8Array>;
  /** Cancels the backup. Call it after the last piece, too. */
  readonly end: () => void;
}

/** Options of `Copies`. */
export interface CopiesOptions {
  readonly main: MainFile;
  readonly versions: PageVersions;
  readonly longWork: LongWork;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the digest and metadata to store with a copy of the committed state. */
  readonly facts: () => CheckpointInfo;
  /** Whether the database has failed or is being replaced. No copy is written then. */
  readonly isBroken: () => boolean;
  /** Reports an error that stops the node. */
  readonly fail: (error: unknown) => void;
  /** Returns whether `error` means that the database is damaged, and if so reports that. */
  readonly isDamage: (error: unknown) => boolean;
}

/** Copies the committed state: to `main.db`, to a snapshot file, to a backup, or into a hash. */
export class Copies {
  readonly held: HeldStates;
  readonly old: OldVersions;
  readonly #options: CopiesOptions;
  readonly #callbacks = new PendingCallbacks();
  /** Ends the reads of `pin`, of views and of backups. */
  #pinned = { cancelled: false };
  /** The state that the main thread is backing up. */
  #backedUp: KeptState | null = null;
  #isClosed = false;

  constructor(options: CopiesOptions) {
    this.#options = options;
    this.held = new HeldStates(options);
    this.old = new OldVersions(options);
  }

  persist(done: (durable: Index) => void): void {
    const { main, logger } = this.#options;
    const saved = (): Index => main.mark?.index ?? 0;
    const tell = this.#callbacks.add(done, saved);
    if (this.#options.isBroken()) {
      tell(saved());
      return;
    }
    this.#checkpoint((error) => {
      if (error instanceof QuorliteError && error.code === 'disk') this.#options.fail(error);
      else if (error === null) problemsOf(logger).replace(this, []);
      else if (!this.#options.isDamage(error)) this.#onCheckpointFailed(error);
      tell(saved());
      this.trim();
    });
  }

  #checkpoint(done: (error: Error | null) => void): void {
    const { main, versions, facts } = this.#options;
    let room: Disposable | null;
    try {
      room = this.old.admitCheckpoint();
    } catch (error) {
      return done(failureOf(error));
    }
    main.checkpoint(versions, facts(), ({ error }) => {
      room?.[Symbol.dispose]();
      done(error);
    });
  }

  #onCheckpointFailed(error: Error): void {
    if (this.#isClosed || hasCode(error, 'not-ready')) return;
    const reason = error.message;
    const report = { message: `Cannot write a checkpoint: ${reason}`, fields: { reason } };
    problemsOf(this.#options.logger).raise({ kind: 'checkpoint-failing', ...report }, this);
  }

  /** Gives back the disk space of the pages that were saved or dropped, step by step. */
  trim(): void {
    const { versions, clock, fail } = this.#options;
    try {
      if (versions.trim()) clock.defer(() => this.trim());
    } catch (error) {
      fail(error);
    }
  }

  /** See `MainFile.rewrite`. */
  rewrite(name: 'main.db' | 'main.state', done: (error: Error | null) => void): void {
    const { main, versions, fail, isDamage } = this.#options;
    const tell = this.#callbacks.add<Error | null>(done, moved);
    main.rewrite(name, versions, ({ error }) => {
      if (error instanceof QuorliteError && error.code === 'disk') fail(error);
      else if (error !== null) isDamage(error);
      tell(error);
    });
  }

  snapshot(
    path: string,
    label: { readonly facts: CheckpointInfo; readonly gap: number },
    done: (outcome: SnapshotOutcome) => void,
  ): void {
    const tell = this.#callbacks.add<SnapshotOutcome>(done, () => {
      return { ok: false, reason: 'the node is stopping' };
    });
    if (this.#options.isBroken()) {
      tell({ ok: false, reason: 'the database on this node is damaged or being replaced' });
      return;
    }
    const source = { versions: this.#options.versions, ...label };
    this.#options.main.writeCopy(path, source, ({ error, result }) => {
      if (error !== null) this.#options.isDamage(error);
      tell(error === null ? { ok: true, ...result } : { ok: false, reason: error.message });
    });
  }

  /**
   * See `Machine.viewSnapshot`. Like a backup, the view fails rather than a write, if the old
   * versions of its pages need too much space.
   */
  view(): SnapshotView | null {
    const { versions, facts, isBroken } = this.#options;
    if (isBroken()) return null;
    let state: KeptState;
    try {
      state = versions.keep();
    } catch (error) {
      if (error instanceof QuorliteError && error.code === 'overloaded') return null;
      throw error;
    }
    const index = state.version;
    const copy = new CopyView(this.#pagesOf(state), { index, ...facts() });
    return { index, read: copy.read.bind(copy), close: () => state.release() };
  }

  /**
   * Backs up the committed data. The backup fails if the node discards its state to free memory.
   *
   * @throws {QuorliteError} `overloaded` if too many states are kept
   */
  backup(content: BackupContent, file?: LongBackup['file']): BegunBackup {
    const state = this.#options.versions.keep();
    if (file !== undefined) return this.#backUpOnWorker(state, content, file);
    // Reading pages costs the main thread no more than receiving them from a worker. Further
    // backups use the workers all the same, because those limit how many run at a time.
    if (needsSqlite(content, state) || content.compress || this.#backedUp !== null)
      return this.#backUpOnWorker(state, content);
    const { clock } = this.#options;
    const all = filePieces(this.#pagesOf(state), content);
    this.#backedUp = state;
    const end = (): void => {
      if (this.#backedUp !== state) return;
      this.#backedUp = null;
      state.release();
    };
    const pieces = async function* (this: Copies): AsyncGenerator<Uint8Array> {
      for (const piece of all) {
        yield piece;
        await nextTurn(clock);
        if (this.#backedUp !== state)
          throw new QuorliteError('timeout', 'The backup was cancelled');
      }
    };
    return { index: state.version, pieces: pieces.call(this), end };
  }

  /** Returns the pages of `state`, for reading in order on this thread. */
  #pagesOf(state: KeptState): BaseFile {
    const { main, versions, isDamage } = this.#options;
    const pinned = this.#pinned;
    const read: BaseFile['read'] = (page, into, at) => {
      if (pinned.cancelled || !state.isHeld)
        throw new QuorliteError('timeout', 'Cannot copy the database: its snapshot expired');
      try {
        versions.readPage(page, state.version, into, at);
      } catch (error) {
        isDamage(error);
        throw failureOf(error);
      }
    };
    return main.inOrder({ pageCount: state.pageCount, read });
  }

  #backUpOnWorker(
    state: KeptState,
    content: BackupContent,
    file?: LongBackup['file'],
  ): BegunBackup {
    const channel = makeChannel();
    const settle = Promise.withResolvers<Uint8Array>();
    const job: LongBackup = { kind: 'backup', at: plainState(state), file, content, channel };
    const end = this.#options.longWork.backup(job, {
      resolve: (last) => {
        // The snapshot may have been discarded without the worker noticing. If so, fail the backup.
        const { isHeld } = state;
        state.release();
        if (isHeld) settle.resolve(last);
        else settle.reject(new QuorliteError('timeout', 'The backup failed: its snapshot expired'));
      },
      reject: (error) => {
        state.release();
        this.#options.isDamage(error);
        settle.reject(error);
      },
    });
    return { index: state.version, pieces: receivePieces(channel, settle.promise), end };
  }

  /** Keeps the committed pages readable until `forget`. @throws {QuorliteError} `not-ready` */
  pin(): PinnedPages {
    const { versions, isBroken, isDamage } = this.#options;
    if (isBroken())
      throw new QuorliteError('not-ready', "this node's copy is damaged or being replaced");
    return new PinnedPages(versions, this.#pinned, isDamage);
  }

  /** Releases all earlier states, before the pages are replaced or closed. */
  forget(): void {
    this.held.clear();
    this.old.clear();
    this.#pinned.cancelled = true;
    this.#pinned = { cancelled: false };
  }

  /** Checks the database file for damage, then hashes the snapshot taken at log index `index`. */
  contentHash(index: Index, settle: Settle<string>): void {
    this.held.hash(index, ({ error, result }) => {
      if (error === null) settle.resolve(result);
      else {
        this.#options.isDamage(error);
        settle.reject(failureOf(error));
      }
    });
  }

  /** Brings `main.db` up to date, unless the disk is full, and releases the held states. */
  async finish(): Promise<void> {
    const { main, versions } = this.#options;
    if (versions.committed > (main.mark?.index ?? 0)) {
      await new Promise((resolve) => {
        this.persist(resolve);
      });
    }
    this.forget();
  }

  /** Answers the callers that still wait. Call it after the database file is closed. */
  close(): void {
    this.#isClosed = true;
    problemsOf(this.#options.logger).replace(this, []);
    this.#callbacks.close();
  }
}

/** Ensures that each registered callback is called exactly once, at the latest by `close`. */
class PendingCallbacks {
  readonly #answers = new Set<() => void>();

  /**
   * Registers the callback `done`, and returns a wrapper that calls it at most once. If `close`
   * runs before the wrapper is called, `close` calls `done` with the result of `otherwise()`.
   */
  add<T>(done: (outcome: T) => void, otherwise: () => T): (outcome: T) => void {
    const tell = (outcome: T): void => {
      if (this.#answers.delete(answer)) done(outcome);
    };
    const answer = (): void => {
      tell(otherwise());
    };
    this.#answers.add(answer);
    return tell;
  }

  close(): void {
    for (const answer of this.#answers) answer();
  }
}
