import { equalBytes } from '../../base/pure/bytes.ts';
import type { CommitFinder } from './commit-finder.ts';
import { type Contents, hasBlocks } from './contents.ts';
import type { VolumeContext } from './context.ts';
import { type Binding, Conversions } from './conversions.ts';
import type { Home, Inode, Slot } from './inode.ts';
import { PlainSqlite } from './plain-sqlite.ts';
import type { Steps } from './protocol.ts';
import { companionOf, frameBytesOf, isSuperJournal, isZero, statedBytes } from './sqlite-format.ts';
import type { Tree } from './tree.ts';

/** Decides what each change of a file or a name means for the SQLite files of a volume. */
export class SqliteFiles {
  readonly #context: VolumeContext;
  readonly #contents: Contents;
  readonly #tree: Tree;
  readonly #conversions: Conversions;
  readonly #plain: PlainSqlite;
  /** The databases that were emptied, as by a copy over them. Each may become one again. */
  readonly #emptied = new WeakSet<Inode>();

  constructor(context: VolumeContext, contents: Contents, tree: Tree) {
    this.#context = context;
    this.#contents = contents;
    this.#tree = tree;
    this.#conversions = new Conversions(context, contents, tree);
    this.#plain = new PlainSqlite(context, contents, this.#conversions);
  }

  /**
   * Makes a regular file with `make`, which gets its home, or null if SQLite has no say in that.
   */
  *create(slot: Slot, make: (home: Home | null) => Inode): Steps<Inode> {
    const { role, main } = (yield* this.#mainBeside(slot)) ?? {};
    if (role === undefined || main?.isFile !== true) return make(null);
    if (main.home === 'excluded') return make('excluded');
    // The index of a WAL is rebuilt by whoever opens the database first. SQLite makes it while it
    // has both other files open.
    if (role === 'shm') {
      const wal = (yield* this.#conversions.companionsAt(main.ownSlot)).get('wal');
      if (wal === undefined || wal.opens === 0 || main.opens === 0) return make('store');
      const isWal = wal.size === 0 || frameBytesOf(yield* this.#contents.head(wal)) !== null;
      return make(isWal && main.size > 0 && main.size % 512 === 0 ? 'scratch' : 'store');
    }
    const finder = this.#contents.finderOf(main);
    if (finder === null) return make('store');
    // The database is in use under a second name.
    if (finder.companions.has(role)) {
      yield* this.#conversions.toBytes(finder);
      return make('store');
    }
    const companion = make('scratch');
    this.#conversions.bind(companion, { finder, role });
    return companion;
  }

  *write(inode: Inode, position: number, data: Uint8Array): Steps {
    const binding = this.#conversions.bindings.get(inode);
    if (binding !== undefined)
      return yield* this.#writeCompanion(inode, binding, { position, data });
    if (hasBlocks(inode) && inode.links > 0) {
      yield* this.#beforePlainChange(inode);
      return yield* this.#plain.write(inode, position, data);
    }
    const finder = this.#liveFinderOf(inode);
    // SQLite reserves space with single zeros.
    const isPadding = position >= inode.size && data.length === 1 && isZero(data);
    yield* this.#contents.write(inode, position, data);
    if (finder === null || isPadding || finder.onMainWritten({ position, length: data.length }))
      return;
    yield* this.#conversions.toBytes(finder);
    this.#plain.onOverwritten(inode);
  }

  *resize(inode: Inode, size: number): Steps {
    const finder = this.#liveFinderOf(inode);
    const isCut = size < inode.size;
    const head = size === 0 ? yield* this.#journalHead(inode) : null;
    this.#context.outbox.mustWait ||= hasBlocks(inode);
    yield* this.#contents.resize(inode, size);
    if (!isCut) return;
    const binding = this.#conversions.bindings.get(inode);
    if (binding !== undefined) yield* this.#onCompanionCut(inode, binding, size);
    else if (head !== null) yield* this.#plain.onEnded(inode.ownSlot, head);
    else if (finder?.onMainCut(size) === false) {
      yield* this.#conversions.toBytes(finder);
      this.#emptied.add(inode);
    }
  }

  /** Takes a name from its inode. A journal's name is its end, and so a commit. */
  *unlink(slot: Slot, inode: Inode): Steps {
    if (isSuperJournal(slot.name)) yield* this.#prepareJointCommit(slot.name);
    const head = yield* this.#journalHead(inode);
    yield* this.beforeRemoval(inode);
    this.#tree.unlink(slot, inode);
    const binding = this.#conversions.bindings.get(inode);
    if (binding !== undefined) {
      this.#conversions.unbind(inode, binding);
      yield* this.#onCompanionCut(inode, binding, 0);
    } else if (head !== null) yield* this.#plain.onEnded(slot, head);
  }

  /** Call it right before a name is taken from `inode`. What it leaves behind stays as bytes. */
  *beforeRemoval(inode: Inode): Steps {
    const finder = this.#contents.finders.get(inode);
    if (finder === undefined || finder.companions.size === 0) return;
    if (inode.links > 1) yield* this.#conversions.toBytes(finder);
    else yield* this.#conversions.publishCompanions(finder);
  }

  /** Call it before `inode` gets the name `to`. Files that meet or part by that become bytes. */
  *beforeNaming(inode: Inode, to: Slot): Steps {
    const binding = this.#conversions.bindings.get(inode);
    if (binding !== undefined) yield* this.#conversions.toBytes(binding.finder);
    const own = this.#contents.finders.get(inode);
    const waiting = own === undefined ? 0 : (yield* this.#conversions.companionsAt(to)).size;
    if (own !== undefined && own.companions.size + waiting > 0)
      yield* this.#conversions.toBytes(own);
    yield* this.#toBytesBeside(to);
  }

  /** A file has replaced a database at `slot`. It continues that one's name and history. */
  *onReplaced(slot: Slot): Steps {
    yield* this.#context.outbox.flush();
    const inode = yield* this.#tree.find(slot);
    if (inode === null || !inode.isFile || !hasBlocks(inode)) return;
    // SQLite has not used it, so bytes after its last page may mean something.
    if (statedBytes(yield* this.#contents.head(inode)) === inode.size)
      yield* this.#conversions.toDatabase(slot, null);
  }

  /** No program has the file open any more. */
  *onClosed(inode: Inode): Steps {
    this.#plain.onClosed(inode);
    if (this.#emptied.delete(inode)) yield* this.onReplaced(inode.ownSlot);
  }

  /** A database that is deleted, but still open, changes only on this machine. */
  #liveFinderOf(inode: Inode): CommitFinder | null {
    return inode.links === 0 ? null : this.#contents.finderOf(inode);
  }

  *#writeCompanion(
    inode: Inode,
    { finder, role }: Binding,
    { position, data }: { readonly position: number; readonly data: Uint8Array },
  ): Steps {
    const range = { position, length: data.length };
    const isCommitted = role === 'wal' && finder.isCommittedInWal(position);
    if (isCommitted && equalBytes(yield* this.#contents.read(inode, range), data)) {
      this.#context.outbox.mustWait = true;
      return;
    }
    const lacksHeader = inode.size === 0 && position > 0;
    yield* this.#contents.write(inode, position, data);
    const steps =
      role === 'wal' ? finder.onWalWritten(inode, range) : finder.onJournalWritten(position, data);
    if (lacksHeader || !(yield* steps)) yield* this.#conversions.toBytes(finder);
    else yield* this.#takeBackJournal(inode, finder);
  }

  *#onCompanionCut(inode: Inode, { finder, role }: Binding, size: number): Steps {
    let isUnderstood: boolean;
    if (role === 'wal') isUnderstood = yield* finder.onWalCut(size);
    else if (size === 0) isUnderstood = yield* finder.onJournalEnded();
    // SQLite cuts a journal after the name of a super-journal, and to `journal_size_limit`.
    else isUnderstood = finder.journal === 'idle' || finder.superJournal !== null;
    if (isUnderstood) yield* this.#takeBackJournal(inode, finder);
    else yield* this.#conversions.toBytes(finder);
  }

  /**
   * Lets the deletion of a super-journal decide for all its databases at once, as on a disk. The
   * store gets their journals and their new pages first, so SQLite can finish after a failover.
   */
  *#prepareJointCommit(superJournal: string): Steps {
    for (const finder of this.#contents.finders.values()) {
      const journal = finder.companions.get('journal');
      if (journal === undefined || finder.superJournal !== superJournal) continue;
      yield* this.#tree.publish(journal);
      yield* this.#context.outbox.flush();
      if (!(yield* finder.prepare())) yield* this.#conversions.toBytes(finder);
    }
  }

  /** Makes the journal of a joint commit local again, once that has ended. */
  *#takeBackJournal(companion: Inode, finder: CommitFinder): Steps {
    if (companion.home !== 'store' || companion.links === 0 || finder.journal !== 'idle') return;
    yield* this.#context.outbox.flush();
    yield* this.#tree.localize(companion);
  }

  /** A failover during a joint commit leaves a stored journal, which no finder follows. */
  *#beforePlainChange(inode: Inode): Steps {
    if (companionOf(inode.ownSlot.name) !== null) yield* this.#toBytesBeside(inode.ownSlot);
  }

  /** Turns the database into bytes whose journal or WAL has the name `slot`, if there is one. */
  *#toBytesBeside(slot: Slot): Steps {
    const { role, main } = (yield* this.#mainBeside(slot)) ?? {};
    const finder = main === undefined ? undefined : this.#contents.finders.get(main);
    if (finder !== undefined && role !== 'shm') yield* this.#conversions.toBytes(finder);
  }

  *#mainBeside({
    parent,
    name,
  }: Slot): Steps<{ role: Binding['role'] | 'shm'; main: Inode } | null> {
    const companion = companionOf(name);
    const main = companion && (yield* this.#tree.find({ parent, name: companion.main }));
    return companion && main && { role: companion.role, main };
  }

  /** Returns the first bytes of a journal that is stored as bytes, and null for any other file. */
  *#journalHead(inode: Inode): Steps<Uint8Array | null> {
    const isJournal = inode.isFile && companionOf(inode.ownSlot.name)?.role === 'journal';
    return isJournal && hasBlocks(inode) ? (yield* this.#contents.head(inode)).slice() : null;
  }
}
