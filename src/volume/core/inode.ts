import { must } from '../../base/pure/assert.ts';
import { type DatabaseLink, type InodeNumber, ROOT, type StoredInode } from './protocol.ts';
import { NO_XATTRS, type Xattrs } from './xattrs.ts';

/** The bits of a mode, as in inode(7). */
export const MODE = {
  type: 0o170_000,
  directory: 0o040_000,
  file: 0o100_000,
  symlink: 0o120_000,
  permissions: 0o7777,
  setUser: 0o4000,
  setGroup: 0o2000,
} as const;

/**
 * Where an inode is: in the cluster; on this machine until the tenure ends, as the journal of a
 * database is; or on this machine for good.
 */
export type Home = 'store' | 'scratch' | 'excluded';

/** A name in a directory. */
export interface Slot {
  readonly parent: Inode;
  readonly name: string;
}

/** The errors of file calls. The kernel has made the other checks. */
export type Errno =
  | 'EEXIST'
  | 'EFBIG'
  | 'EINVAL'
  | 'EIO'
  | 'ENAMETOOLONG'
  | 'ENODATA'
  | 'ENOENT'
  | 'ENOSPC'
  | 'ENOSYS'
  | 'ENOTEMPTY'
  | 'ENXIO'
  | 'EOPNOTSUPP'
  | 'ERANGE'
  | 'EXDEV';

/** Refuses a file call, which has changed nothing that a program can see. */
export class FileError extends Error {
  readonly errno: Errno;

  constructor(errno: Errno) {
    super(errno);
    this.errno = errno;
  }
}

/** An inode in memory. */
export class Inode implements StoredInode {
  readonly ino: InodeNumber;
  readonly device: number;
  readonly target: string | null;
  mode: number;
  uid: number;
  gid: number;
  links: number;
  size: number;
  atimeNs: bigint;
  mtimeNs: bigint;
  ctimeNs: bigint;
  database: DatabaseLink | null;
  home: Home;
  /** They are no part of `snapshot`, so that a write does not send them. */
  xattrs: Xattrs = NO_XATTRS;
  /** The name under which it was last found. Only a stored file can have others. */
  slot: Slot | null = null;
  /** The entries of a directory, once they are loaded. */
  entries: Map<string, Inode> | null = null;
  /** How often the kernel has been told of it, and has not forgotten that. */
  lookups = 0;
  opens = 0;

  constructor(stored: StoredInode, home: Home) {
    this.ino = stored.ino;
    this.device = stored.device;
    this.target = stored.target;
    this.mode = stored.mode;
    this.uid = stored.uid;
    this.gid = stored.gid;
    this.links = stored.links;
    this.size = stored.size;
    this.atimeNs = stored.atimeNs;
    this.mtimeNs = stored.mtimeNs;
    this.ctimeNs = stored.ctimeNs;
    this.database = stored.database;
    this.home = home;
  }

  get isDirectory(): boolean {
    return (this.mode & MODE.type) === MODE.directory;
  }

  get isFile(): boolean {
    return (this.mode & MODE.type) === MODE.file;
  }

  /** Like `slot`, for any inode but the root. */
  get ownSlot(): Slot {
    return must(this.slot, () => `Inode ${this.ino} has never had a name`);
  }

  /** Its path in the volume. That of the root is empty. */
  get path(): string {
    return this.ino === ROOT ? '' : pathOf(this.ownSlot);
  }

  /** Returns a copy of what the store keeps. */
  snapshot(): StoredInode {
    const { ino, mode, uid, gid, links, size, device, target, database } = this;
    const { atimeNs, mtimeNs, ctimeNs } = this;
    return {
      ino,
      mode,
      uid,
      gid,
      links,
      size,
      device,
      atimeNs,
      mtimeNs,
      ctimeNs,
      target,
      database,
    };
  }

  /** Notes that its content has changed. */
  touch(nowNs: bigint): void {
    this.mtimeNs = nowNs;
    this.ctimeNs = nowNs;
  }
}

/** Returns the path of a name in the volume. */
export function pathOf({ parent, name }: Slot): string {
  return parent.ino === ROOT ? name : `${parent.path}/${name}`;
}
