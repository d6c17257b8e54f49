/**
 * Every file begins as bytes. Between two transactions, a SQLite file becomes a database, and its
 * journal and WAL become local. Whatever is not understood turns all three into bytes again, which
 * is slower but always right. Programs see neither step, and each takes effect at once in the
 * store.
 */

import { CommitFinder } from './commit-finder.ts';
import { PAGE_COPIES } from './commit-room.ts';
import { type Contents, hasBlocks } from './contents.ts';
import type { VolumeContext } from './context.ts';
import { FileError, type Inode, type Slot } from './inode.ts';
import { NO_STEPS } from './no-steps.ts';
import { type DatabaseToken, PAGE_BYTES, PIECE_BYTES, type Steps } from './protocol.ts';
import {
  companionOf,
  statedBytes,
  isHot,
  isSqlite,
  unstoredHeaderOf,
  usablePageCount,
  WAL,
} from './sqlite-format.ts';
import type { Tree } from './tree.ts';

/** The database to which a journal or a WAL belongs. */
export interface Binding {
  readonly finder: CommitFinder;
  readonly role: 'wal' | 'journal';
}

/** Converts files between bytes and databases. */
export class Conversions {
  readonly bindings: Map<Inode, Binding> = new Map();
  readonly #context: VolumeContext;
  readonly #contents: Contents;
  readonly #tree: Tree;
  /** The databases that files had before they became bytes. */
  readonly #formerTokens = new WeakMap<Inode, DatabaseToken>();

  constructor(context: VolumeContext, contents: Contents, tree: Tree) {
    this.#context = context;
    this.#contents = contents;
    this.#tree = tree;
  }

  bind(companion: Inode, binding: Binding): void {
    binding.finder.companions.set(binding.role, companion);
    this.bindings.set(companion, binding);
  }

  unbind(companion: Inode, { finder, role }: Binding): void {
    finder.companions.delete(role);
    this.bindings.delete(companion);
  }

  /** Returns the files that SQLite would take for the WAL and the journal of a name. */
  *companionsAt({ parent, name }: Slot): Steps<Map<Binding['role'], Inode>> {
    const companions = new Map<Binding['role'], Inode>();
    for (const role of ['wal', 'journal'] as const) {
      const found = yield* this.#tree.find({ parent, name: `${name}-${role}` });
      if (found !== null) companions.set(role, found);
    }
    return companions;
  }

  /** Makes the file at `slot` a database, if it can be one. `newWal` has just got its header. */
  *toDatabase(slot: Slot, newWal: Inode | null): Steps {
    const { outbox, usage, limits } = this.#context;
    yield* outbox.flush();
    const inode = yield* this.#tree.find(slot);
    if (inode === null || !inode.isFile || !hasBlocks(inode)) return;
    const header = yield* this.#contents.head(inode);
    const companions = yield* this.companionsAt(slot);
    if (!isSqlite(header) || !(yield* this.#areIdle(companions, newWal))) return;
    const pageCount = usablePageCount(header);
    if (
      pageCount === null ||
      pageCount * PAGE_BYTES > inode.size ||
      usage.databases >= limits.databases
    )
      return yield* outbox.notice(inode, 'kept as bytes');
    if ([inode, ...companions.values()].some((one) => this.#contents.damaged.has(one))) return;
    if (!(yield* this.#context.allowance.takeIfSpare('sqliteFiles', PAGE_COPIES * inode.size)))
      return yield* outbox.notice(inode, 'kept as bytes');
    // The next tenure drops a database that was filled only in part.
    const finder = yield* this.#contents.unlessDamaged(inode, this.#fill(inode, pageCount));
    if (finder === null) return;
    for (const [role, companion] of companions) {
      yield* this.#tree.localize(companion);
      this.bind(companion, { finder, role });
    }
    yield* outbox.flush();
    const range = { position: 0, length: WAL.headerBytes };
    if (newWal !== null && (yield* finder.onWalWritten(newWal, range)) === 'foreign')
      yield* this.forceToBytes(finder);
  }

  /** Like `toDatabase`, for a file whose bytes after its last page may mean something. */
  *toDatabaseIfWhole(slot: Slot): Steps {
    yield* this.#context.outbox.flush();
    const inode = yield* this.#tree.find(slot);
    if (inode === null || !inode.isFile || !hasBlocks(inode)) return;
    if (statedBytes(yield* this.#contents.head(inode)) === inode.size)
      yield* this.toDatabase(slot, null);
  }

  /** Whether no WAL or journal adds anything to a database, or could undo a write to it. */
  *isAlone(finder: CommitFinder): Steps<boolean> {
    const companions = yield* this.companionsAt(finder.inode.ownSlot);
    return finder.isIdle && [...companions.values()].every((one) => this.bindings.has(one));
  }

  /** Turns the database into bytes whose journal or WAL has the name `slot`, if there is one. */
  *toBytesBeside({ parent, name }: Slot): Steps {
    const companion = companionOf(name);
    if (companion === null || companion.role === 'shm') return;
    const main = yield* this.#tree.find({ parent, name: companion.main });
    const finder = main === null ? undefined : this.#contents.finders.get(main);
    if (finder !== undefined) yield* this.toBytes(finder);
  }

  /** Makes the journal of a joint commit local again, once that has ended. */
  takeBackJournal(finder: CommitFinder): Steps {
    const journal = finder.companions.get('journal');
    const hasEnded = journal?.home === 'store' && finder.journal === 'idle';
    return hasEnded ? this.#takeBack(journal) : NO_STEPS;
  }

  /**
   * Like `toBytes`, for a call that has changed the files and can no longer be refused. Without
   * room the tenure ends, and the next one finds the last commit.
   */
  *forceToBytes(finder: CommitFinder): Steps {
    try {
      yield* this.toBytes(finder);
    } catch (cause) {
      if (!(cause instanceof FileError) || cause.errno !== 'ENOSPC') throw cause;
      const text = `Cannot store ${finder.inode.path} as bytes: a disk is full. Free some space`;
      throw new Error(text, { cause });
    }
  }

  /** Stores a database and its companions as their present bytes. @throws {FileError} `ENOSPC` */
  *toBytes(finder: CommitFinder): Steps {
    const { outbox, usage } = this.#context;
    const { inode } = finder;
    this.#context.pauses.checkTurn(finder);
    yield* this.#context.allowance.take('rewrites', inode.size + finder.companionBytes);
    this.#formerTokens.set(inode, finder.main.link.token);
    yield* this.#contents.copyToBlocks(inode);
    yield* this.publishCompanions(finder);
    this.#contents.discard(inode);
    usage.bytes += inode.size;
    outbox.save(inode);
    yield* outbox.flush();
  }

  /** Makes the companions of a database ordinary files, with the outbox's next changes. */
  *publishCompanions(finder: CommitFinder): Steps {
    for (const [role, companion] of finder.companions) {
      yield* this.#tree.publish(companion);
      this.unbind(companion, { finder, role });
    }
  }

  *#takeBack(journal: Inode): Steps {
    yield* this.#context.outbox.flush();
    yield* this.#tree.localize(journal);
  }

  /** Whether these companions add nothing to their main file. */
  *#areIdle(companions: ReadonlyMap<Binding['role'], Inode>, newWal: Inode | null): Steps<boolean> {
    for (const [role, companion] of companions) {
      if (!companion.isFile || !hasBlocks(companion) || companion.links > 1) return false;
      if (role === 'wal' && companion.size > 0 && companion !== newWal) return false;
      if (role === 'journal' && isHot(yield* this.#contents.head(companion))) return false;
    }
    return newWal === null || companions.get('wal') === newWal;
  }

  *#fill(inode: Inode, pageCount: number): Steps<CommitFinder> {
    const { outbox, usage, newToken } = this.#context;
    const header = unstoredHeaderOf(yield* this.#contents.head(inode));
    const former = this.#formerTokens.get(inode);
    const token = former ?? newToken();
    const end = pageCount * PAGE_BYTES;
    yield { kind: former === undefined ? 'create' : 'reload', token, path: inode.path };
    for (let position = 0; position < end; position += PIECE_BYTES) {
      const length = Math.min(PIECE_BYTES, end - position);
      const data = yield* this.#contents.read(inode, { position, length });
      yield { kind: 'fill', token, data, isLast: position + length === end };
    }
    yield* this.#contents.copyToScratch(inode, end);
    this.#contents.discard(inode);
    inode.database = { token, header };
    usage.databases++;
    outbox.save(inode);
    outbox.add({ kind: 'moved' });
    const finder = new CommitFinder(this.#context, inode, pageCount);
    this.#contents.finders.set(inode, finder);
    return finder;
  }
}
