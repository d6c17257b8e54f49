import { hasBlocks } from './contents.ts';
import type { VolumeContext } from './context.ts';
import { FileError, type Home, type Inode, MODE, pathOf, type Slot } from './inode.ts';
import { PAGE_BYTES, type Steps } from './protocol.ts';
import { admitGrowth } from './quota.ts';
import type { SqliteNames } from './sqlite-names.ts';
import { isExcluded, type NewInode, type Tree } from './tree.ts';

/** What a rename does with an inode that has the new name; see renameat2(2). */
export type RenameMode = 'replace' | 'keep' | 'exchange';

/** The calls that change names. */
export class Names {
  readonly #context: VolumeContext;
  readonly #tree: Tree;
  readonly #sqlite: SqliteNames;

  constructor(context: VolumeContext, tree: Tree, sqlite: SqliteNames) {
    this.#context = context;
    this.#tree = tree;
    this.#sqlite = sqlite;
  }

  *create(slot: Slot, given: NewInode): Steps<Inode> {
    yield* this.#context.pauses.awaitTurn(slot);
    yield* this.#checkFree(slot);
    const type = given.mode & MODE.type;
    const isLocal =
      slot.parent.home !== 'store' || this.#isExcluded(pathOf(slot), type === MODE.directory);
    const usual = isLocal ? 'excluded' : 'store';
    const make = (home: Home | null): Steps<Inode> => this.#tree.create(slot, given, home ?? usual);
    const inode = yield* type === MODE.file ? this.#sqlite.create(slot, make) : make(null);
    if (inode.home === 'store') yield* this.#sqlite.onArrived(slot);
    yield* this.#context.hostNames.onNamed(inode);
    return inode;
  }

  *link(inode: Inode, to: Slot): Steps {
    yield* this.#context.pauses.awaitTurn(inode, to);
    if (inode.links === 0) throw new FileError('ENOENT');
    yield* this.#checkFree(to);
    yield* this.#context.allowance.take('files', PAGE_BYTES);
    yield* this.#sqlite.beforeNaming(inode, to);
    yield* this.#publish(inode);
    yield* this.#tree.publish(to.parent);
    this.#tree.link(to, inode);
    yield* this.#sqlite.onArrived(to);
    yield* this.#context.hostNames.onNamed(inode);
  }

  /** Removes a file's name, or an empty directory. */
  *remove(slot: Slot): Steps {
    yield* this.#context.pauses.awaitTurn(slot);
    const { excluded } = this.#context;
    const inode = yield* this.#existing(slot);
    yield* this.#checkEmpty(inode);
    yield* this.#context.allowance.takeDeletion(inode);
    if (inode.home === 'excluded' || inode.isDirectory) excluded?.remove(pathOf(slot));
    yield* this.#context.hostNames.onUnnamed(inode);
    yield* this.#sqlite.unlink(slot, inode);
    // A temporary file is deleted before it is written. No other machine needs its content.
    const isTemporary = inode.links === 0 && inode.opens > 0 && inode.size === 0;
    if (isTemporary && hasBlocks(inode)) yield* this.#tree.localize(inode);
    this.#tree.collect(inode);
  }

  *rename(from: Slot, to: Slot, mode: RenameMode): Steps {
    yield* this.#context.pauses.awaitTurn(from, to);
    const inode = yield* this.#existing(from);
    yield* this.#context.allowance.takeChange(inode);
    if (mode === 'exchange') return yield* this.#exchange(from, to);
    const replaced = yield* this.#tree.find(to);
    if (replaced === null || mode === 'keep') yield* this.#checkFree(to);
    if (replaced === inode) return;
    if (replaced !== null) yield* this.#checkEmpty(replaced);
    const replacesDatabase = replaced !== null && replaced.database !== null;
    yield* this.#sqlite.beforeNaming(inode, to);
    yield* this.#publishUnlessExcluded(inode, pathOf(to));
    if (inode.home === 'store') yield* this.#tree.publish(to.parent);
    const changesBothHomes =
      inode.home === 'store' ? inode.isDirectory : replaced?.home === 'store';
    if (replaced !== null) {
      yield* this.#sqlite.beforeRemoval(replaced);
      yield* this.#context.hostNames.onUnnamed(replaced);
      this.#tree.unlink(to, replaced);
      this.#tree.collect(replaced);
    }
    this.#context.excluded?.move(pathOf(from), pathOf(to));
    // The store's half will be durable. Without the local half, synced files would be out of reach.
    if (changesBothHomes)
      for (const { parent } of [to, from]) this.#context.excluded?.syncDirectory(parent.path);
    yield* this.#context.hostNames.onUnnamed(inode);
    this.#tree.unlink(from, inode);
    this.#arrive(to, inode);
    yield* this.#sqlite.onArrived(to);
    yield* this.#context.hostNames.onNamed(inode);
    if (replacesDatabase) yield* this.#sqlite.onReplaced(to);
  }

  *#exchange(from: Slot, to: Slot): Steps {
    const first = yield* this.#existing(from);
    const second = yield* this.#existing(to);
    yield* this.#sqlite.beforeNaming(first, to);
    yield* this.#sqlite.beforeNaming(second, from);
    yield* this.#publishUnlessExcluded(first, null);
    yield* this.#publishUnlessExcluded(second, null);
    // All in them is stored now, so this machine has only their empty directories.
    for (const slot of [from, to]) this.#context.excluded?.remove(pathOf(slot));
    this.#tree.unlink(from, first);
    this.#tree.unlink(to, second);
    this.#arrive(to, first);
    this.#arrive(from, second);
    for (const slot of [from, to]) yield* this.#sqlite.onArrived(slot);
  }

  #arrive(slot: Slot, inode: Inode): void {
    this.#tree.link(slot, inode);
    const mayHaveDatabase = inode.isDirectory || inode.database !== null;
    if (inode.home === 'store' && mayHaveDatabase) this.#context.outbox.add({ kind: 'moved' });
  }

  /**
   * Stores all of `inode` and its descendants that may not stay local at the new `path`, if any.
   */
  *#publishUnlessExcluded(inode: Inode, path: string | null): Steps {
    const { excluded, outbox } = this.#context;
    if (inode.home === 'excluded' && path !== null && this.#isExcluded(path, inode.isDirectory))
      return;
    yield* this.#publish(inode);
    if (!inode.isDirectory || excluded === null || excluded.list(inode.path).size === 0) return;
    for (const [name, child] of yield* this.#tree.entries(inode)) {
      if (child.home === 'scratch') continue;
      yield* this.#publishUnlessExcluded(child, path === null ? null : `${path}/${name}`);
      yield* outbox.flush();
    }
  }

  /** Stores a local inode, together with its WAL and journal. */
  *#publish(inode: Inode): Steps {
    if (inode.home === 'store') return;
    yield* this.#context.allowance.take('files', inode.size + PAGE_BYTES);
    yield* admitGrowth(this.#context, inode.size);
    yield* this.#tree.publish(inode);
    yield* this.#sqlite.onArrived(inode.ownSlot);
  }

  #isExcluded(path: string, isDirectory: boolean): boolean {
    const { excluded } = this.#context;
    return excluded !== null && isExcluded(excluded, path, isDirectory);
  }

  *#existing(slot: Slot): Steps<Inode> {
    const inode = yield* this.#tree.find(slot);
    if (inode === null) throw new FileError('ENOENT');
    return inode;
  }

  *#checkFree(slot: Slot): Steps {
    if (slot.parent.links === 0) throw new FileError('ENOENT');
    if ((yield* this.#tree.find(slot)) !== null) throw new FileError('EEXIST');
  }

  *#checkEmpty(inode: Inode): Steps {
    if (inode.isDirectory && (yield* this.#tree.entries(inode)).size > 0)
      throw new FileError('ENOTEMPTY');
  }
}
