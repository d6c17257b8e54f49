import { must } from '../../base/pure/assert.ts';
import { type FileAccess, inheritedAccess } from './acl.ts';
import { companionHome } from './companion-home.ts';
import type { Contents } from './contents.ts';
import type { VolumeContext } from './context.ts';
import { FileError, type Home, Inode, MODE, pathOf, type Slot } from './inode.ts';
import type { ExcludedFiles } from './ports.ts';
import {
  ask,
  type Attributes,
  type InodeNumber,
  PAGE_BYTES,
  ROOT,
  type Steps,
  type VolumeStart,
} from './protocol.ts';
import { companionOf } from './sqlite-format.ts';
import { NO_XATTRS, xattrBytesOf } from './xattrs.ts';

/** The longest name, as on Linux's own file systems. */
export const NAME_BYTES_MAX = 255;

/** What the creator of an inode chooses. */
export interface NewInode extends Pick<Attributes, 'mode' | 'uid' | 'gid' | 'device' | 'target'> {
  readonly umask: number;
}

/**
 * The inodes and their names. A directory is loaded at its first use, and then stays in memory. The
 * directory of a stored inode is stored too.
 */
export class Tree {
  readonly #context: VolumeContext;
  readonly #contents: Contents;
  readonly #inodes = new Map<InodeNumber, Inode>();
  #nextIno: InodeNumber;

  constructor(
    context: VolumeContext,
    contents: Contents,
    { root, rootXattrs, nextIno }: VolumeStart,
  ) {
    this.#context = context;
    this.#contents = contents;
    this.#inodes.set(ROOT, new Inode(root, 'store'));
    this.get(ROOT).xattrs = rootXattrs;
    this.#nextIno = nextIno;
  }

  /** Returns an inode that the kernel knows. */
  get(ino: InodeNumber): Inode {
    return must(this.#inodes.get(ino), () => `Inode ${ino} is not in memory`);
  }

  /** Returns the path of an inode, or null if the inode is gone. */
  pathOf(ino: InodeNumber): string | null {
    return this.#inodes.get(ino)?.path ?? null;
  }

  *entries(directory: Inode): Steps<ReadonlyMap<string, Inode>> {
    if (directory.entries !== null) return directory.entries;
    const { excluded } = this.#context;
    directory.entries = new Map();
    if (directory.home === 'store') yield* this.#loadStored(directory);
    if (excluded !== null) this.#loadExcluded(directory, excluded);
    return directory.entries;
  }

  *find(slot: Slot): Steps<Inode | null> {
    const inode = (yield* this.entries(slot.parent)).get(slot.name);
    if (inode === undefined) return null;
    inode.slot = slot;
    yield* this.#contents.attach(inode);
    return inode;
  }

  /** Makes an inode at a free name. @throws {FileError} `ENOSPC` */
  *create(slot: Slot, given: NewInode, home: Home): Steps<Inode> {
    const use = companionOf(slot.name) === null ? 'files' : 'rewrites';
    if (home === 'store') yield* this.#context.allowance.take(use, PAGE_BYTES);
    const { usage, limits, nowNs, excluded } = this.#context;
    const access = inheritedAccess(slot.parent.xattrs, given);
    const lacksAclRoom =
      xattrBytesOf(access.xattrs) > Math.max(0, limits.xattrBytes - usage.xattrBytes);
    const isFull = usage.inodes >= limits.inodes || lacksAclRoom;
    if (home === 'store' && isFull) throw new FileError('ENOSPC');
    const now = nowNs();
    const times = { atimeNs: now, mtimeNs: now, ctimeNs: now };
    const size = given.target?.length ?? 0;
    const inode = this.#add({ ...given, ...access, ...times, size, links: 0 }, home);
    if ((slot.parent.mode & MODE.setGroup) !== 0) {
      inode.gid = slot.parent.gid;
      if (inode.isDirectory) inode.mode |= MODE.setGroup;
    }
    if (inode.isDirectory) inode.entries = new Map();
    if (home === 'store') this.#admit(inode);
    if (home === 'excluded') this.#createExcluded(slot, inode);
    else excluded?.remove(pathOf(slot));
    this.link(slot, inode);
    return inode;
  }

  /** Gives an inode a free name in a loaded directory. */
  link(slot: Slot, inode: Inode): void {
    entriesOf(slot.parent).set(slot.name, inode);
    inode.slot = slot;
    // A directory also has its own entry ".".
    inode.links += inode.isDirectory ? 2 : 1;
    this.#touch(slot, inode);
    if (inode.home === 'store') this.#storeName(inode);
  }

  unlink(slot: Slot, inode: Inode): void {
    entriesOf(slot.parent).delete(slot.name);
    inode.links -= inode.isDirectory ? 2 : 1;
    this.#touch(slot, inode);
    if (inode.home !== 'store') return;
    const { outbox } = this.#context;
    if (inode.isDirectory) slot.parent.links--;
    outbox.add({ kind: 'unlink', parent: slot.parent.ino, name: slot.name });
    outbox.save(slot.parent);
    outbox.save(inode);
  }

  /** Deletes an inode if it has no name, and no program can reach it any more. */
  collect(inode: Inode): void {
    if (inode.links > 0 || inode.lookups > 0 || inode.opens > 0) return;
    if (inode.home === 'store') this.#unstore(inode);
    else this.#contents.discard(inode);
    this.#inodes.delete(inode.ino);
  }

  /** Moves a local inode to the store. It appears there, whole, with the outbox's next changes. */
  *publish(inode: Inode): Steps {
    if (inode.home === 'store') return;
    yield* this.publish(inode.ownSlot.parent);
    if (inode.isDirectory) yield* this.entries(inode);
    if (inode.isFile) {
      // The next tenure deletes an inode without links, so a failure leaves nothing behind.
      const orphan = { ...inode.snapshot(), links: 0 };
      yield { kind: 'changes', changes: [{ kind: 'inode', inode: orphan }] };
      yield* this.#contents.copyToBlocks(inode);
      this.#contents.discard(inode);
    }
    if (inode.home === 'excluded' && !inode.isDirectory) this.#context.excluded?.remove(inode.path);
    inode.home = 'store';
    this.#admit(inode);
    this.#storeName(inode);
  }

  /** Moves a stored file with at most one name to scratch, with the outbox's next changes. */
  *localize(inode: Inode): Steps {
    const { parent, name } = inode.ownSlot;
    yield* this.#contents.copyToScratch(inode, 0);
    if (inode.links > 0) this.#context.outbox.add({ kind: 'unlink', parent: parent.ino, name });
    this.#unstore(inode);
  }

  /** Counts an inode that is new in the store, and sends its extended attributes. */
  #admit({ ino, size, xattrs }: Inode): void {
    const { usage, outbox } = this.#context;
    usage.inodes++;
    usage.bytes += size;
    usage.xattrBytes += xattrBytesOf(xattrs);
    if (xattrs.size > 0) outbox.add({ kind: 'xattrs', ino, xattrs });
  }

  #storeName(inode: Inode): void {
    const { outbox } = this.#context;
    const { parent, name } = inode.ownSlot;
    if (inode.isDirectory) parent.links++;
    outbox.add({ kind: 'link', parent: parent.ino, name, ino: inode.ino });
    outbox.save(parent);
    outbox.save(inode);
  }

  #createExcluded(slot: Slot, inode: Inode): void {
    try {
      this.#context.excluded?.create(pathOf(slot), inode);
    } catch (error) {
      this.collect(inode);
      throw error;
    }
  }

  #unstore(inode: Inode): void {
    this.#contents.discard(inode);
    if (inode.xattrs.size > 0)
      this.#context.outbox.add({ kind: 'xattrs', ino: inode.ino, xattrs: NO_XATTRS });
    this.#context.outbox.add({ kind: 'remove', ino: inode.ino });
    this.#context.usage.xattrBytes -= xattrBytesOf(inode.xattrs);
    this.#context.usage.inodes--;
    inode.home = 'scratch';
  }

  #touch({ parent }: Slot, inode: Inode): void {
    inode.ctimeNs = this.#context.nowNs();
    parent.touch(inode.ctimeNs);
  }

  #add(attributes: Omit<Attributes, 'ino'> & FileAccess, home: Home): Inode {
    const inode = new Inode({ ...attributes, ino: this.#nextIno++, database: null }, home);
    inode.xattrs = attributes.xattrs;
    this.#inodes.set(inode.ino, inode);
    return inode;
  }

  *#loadStored(parent: Inode): Steps {
    for (let after = ''; ;) {
      const { entries, hasMore } = yield* ask({ kind: 'list', ino: parent.ino, after });
      for (const { name, inode: stored, xattrs } of entries) {
        // An inode that is in memory under another name may have changed.
        const inode = this.#inodes.get(stored.ino) ?? new Inode(stored, 'store');
        if (!this.#inodes.has(inode.ino)) inode.xattrs = xattrs;
        inode.slot ??= { parent, name };
        this.#inodes.set(inode.ino, inode);
        entriesOf(parent).set(name, inode);
        after = name;
      }
      if (!hasMore) return;
    }
  }

  /** Adds what earlier tenures have left on this machine. A stored inode prevails. */
  #loadExcluded(parent: Inode, excluded: ExcludedFiles): void {
    // Another machine may remove a stored directory that has local files here, and so stays here.
    if (parent.home === 'store' && isExcluded(excluded, parent.path, true))
      excluded.mirror(parent.path, parent);
    for (const [name, attributes] of excluded.list(parent.path)) {
      const slot = { parent, name };
      const isDirectory = (attributes.mode & MODE.type) === MODE.directory;
      const stored = entriesOf(parent).get(name);
      if (stored !== undefined && !(stored.isDirectory && isDirectory))
        excluded.remove(pathOf(slot));
      if (stored !== undefined || (isDirectory && !isExcluded(excluded, pathOf(slot), true)))
        continue;
      // The journal of an earlier, local file must not be applied to a stored one.
      if (belongsInStore(slot)) continue;
      const inode = this.#add({ ...attributes, links: isDirectory ? 2 : 1 }, 'excluded');
      inode.slot = slot;
      if (inode.isFile) excluded.adopt(inode.path, inode.ino);
      entriesOf(parent).set(name, inode);
    }
  }
}

/**
 * Whether an inode at `path` stays on its machine. The top directory of an excluded tree is stored,
 * so that it exists everywhere.
 */
export function isExcluded(
  patterns: Pick<ExcludedFiles, 'matches'>,
  path: string,
  isDirectory: boolean,
): boolean {
  if (!isDirectory) return patterns.matches(path);
  return path.includes('/') && patterns.matches(path.slice(0, path.lastIndexOf('/') + 1));
}

function belongsInStore({ parent, name }: Slot): boolean {
  const companion = companionOf(name);
  if (companion === null) return false;
  const main = entriesOf(parent).get(companion.main) ?? null;
  return companionHome({ role: companion.role, main, isSqlitesOwn: false }) === 'store';
}

function entriesOf(directory: Inode): Map<string, Inode> {
  return must(directory.entries, () => `Directory ${directory.ino} is not loaded`);
}
