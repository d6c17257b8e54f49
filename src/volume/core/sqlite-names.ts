import { companionHome } from './companion-home.ts';
import type { Contents } from './contents.ts';
import type { VolumeContext } from './context.ts';
import type { Conversions } from './conversions.ts';
import type { Home, Inode, Slot } from './inode.ts';
import type { Steps } from './protocol.ts';
import { companionOf, frameBytesOf, mainOfSuperJournal } from './sqlite-format.ts';
import type { SqliteWrites } from './sqlite-writes.ts';
import type { Tree } from './tree.ts';

/** The parts of a volume that `SqliteNames` uses. */
export interface SqliteNamesParts {
  readonly context: VolumeContext;
  readonly contents: Contents;
  readonly tree: Tree;
  readonly conversions: Conversions;
  readonly writes: SqliteWrites;
}

/** Decides what each change of a name means for the SQLite files of a volume. */
export class SqliteNames {
  readonly #parts: SqliteNamesParts;

  constructor(parts: SqliteNamesParts) {
    this.#parts = parts;
  }

  /**
   * Makes a regular file with `make`, which gets its home, or null if SQLite has no say in that.
   */
  *create(slot: Slot, make: (home: Home | null) => Steps<Inode>): Steps<Inode> {
    const { contents, tree, conversions } = this.#parts;
    const { role = 'super-journal', main: name = mainOfSuperJournal(slot.name) } =
      companionOf(slot.name) ?? {};
    const main = name === null ? null : yield* tree.find({ ...slot, name });
    if (main === null) return yield* make(null);
    if (role === 'shm' || role === 'super-journal') {
      const isSqlitesOwn = role !== 'shm' || (yield* this.#isWalInUse(main));
      const home = companionHome({ role, main, isSqlitesOwn });
      if (home === 'store') yield* tree.publish(slot.parent);
      return yield* make(home);
    }
    const finder = contents.finderOf(main);
    // A database that has such a companion already is in use under a second name.
    const isSqlitesOwn = main.opens > 0 && finder?.companions.has(role) !== true;
    const home = companionHome({ role, main, isSqlitesOwn });
    if (finder !== null && home === 'store') yield* conversions.toBytes(finder);
    const companion = yield* make(home);
    if (finder !== null && home === 'scratch') conversions.bind(companion, { finder, role });
    return companion;
  }

  /** Takes a name from its inode. A journal's name is its end, and so a commit. */
  *unlink(slot: Slot, inode: Inode): Steps {
    const { tree, conversions, writes } = this.#parts;
    if (mainOfSuperJournal(slot.name) !== null) yield* this.#prepareJointCommit(slot.name);
    const mayEnd = inode.isFile && inode.database === null && companionOf(slot.name) !== null;
    const state = mayEnd ? yield* writes.stateOf(inode) : null;
    yield* this.beforeRemoval(inode);
    tree.unlink(slot, inode);
    if (state?.kind === 'companion') conversions.unbind(inode, state);
    if (state !== null) yield* writes.onCut(inode, state, 0);
  }

  /** Call it right before a name is taken from `inode`. What it leaves behind stays as bytes. */
  *beforeRemoval(inode: Inode): Steps {
    const { contents, conversions } = this.#parts;
    const finder = contents.finders.get(inode);
    if (finder === undefined || finder.companions.size === 0) return;
    if (inode.links > 1) return yield* conversions.toBytes(finder);
    yield* this.#parts.context.allowance.take('rewrites', finder.companionBytes);
    yield* conversions.publishCompanions(finder);
  }

  /** Call it before `inode` gets the name `to`. Files that meet or part by that become bytes. */
  *beforeNaming(inode: Inode, to: Slot): Steps {
    const { contents, conversions } = this.#parts;
    const binding = conversions.bindings.get(inode);
    if (binding !== undefined) yield* conversions.toBytes(binding.finder);
    const own = contents.finders.get(inode);
    const waiting = own === undefined ? 0 : (yield* conversions.companionsAt(to)).size;
    if (own !== undefined && own.companions.size + waiting > 0) yield* conversions.toBytes(own);
    yield* conversions.toBytesBeside(to);
  }

  /** A file has arrived at `slot`, or in the store. Stores the companions that it makes needed. */
  *onArrived({ parent, name }: Slot): Steps {
    const { context, tree, conversions } = this.#parts;
    if (context.excluded === null) return;
    for (const mainName of new Set([name, companionOf(name)?.main ?? name])) {
      const slot = { parent, name: mainName };
      const main = yield* tree.find(slot);
      for (const [role, companion] of yield* conversions.companionsAt(slot)) {
        const isNeeded = companionHome({ role, main, isSqlitesOwn: false }) === 'store';
        if (isNeeded && companion.home === 'excluded') yield* tree.publish(companion);
      }
    }
  }

  /** A file has replaced a database at `slot`. It takes that one's name. */
  onReplaced(slot: Slot): Steps {
    return this.#parts.conversions.toDatabaseIfWhole(slot);
  }

  /** SQLite makes the index of a WAL while it has the main file and the WAL open. */
  *#isWalInUse(main: Inode): Steps<boolean> {
    const { contents, conversions } = this.#parts;
    const wal = (yield* conversions.companionsAt(main.ownSlot)).get('wal');
    if (wal === undefined || wal.opens === 0 || main.opens === 0) return false;
    const isWal = wal.size === 0 || frameBytesOf(yield* contents.head(wal)) !== null;
    return isWal && main.size > 0 && main.size % 512 === 0;
  }

  /**
   * Lets the deletion of a super-journal decide for all its databases at once, as on a disk. The
   * store gets their journals and their new pages first, so SQLite can finish after a failover.
   */
  *#prepareJointCommit(superJournal: string): Steps {
    const { context, contents, tree, conversions } = this.#parts;
    for (const finder of contents.finders.values()) {
      const journal = finder.companions.get('journal');
      if (journal === undefined || finder.superJournal !== superJournal) continue;
      context.outbox.onCommit();
      yield* tree.publish(journal);
      yield* context.outbox.flush();
      if ((yield* finder.prepare()) === 'foreign') yield* conversions.forceToBytes(finder);
    }
  }
}
