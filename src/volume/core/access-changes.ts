/** Changes an inode's mode and extended attributes together. The caller saves the inode. */

import { type FileAccess, withAcl } from './acl.ts';
import type { VolumeContext } from './context.ts';
import { FileError, type Inode, MODE } from './inode.ts';
import {
  ACCESS_ACL,
  areSameXattrs,
  isAcl,
  isSupportedXattr,
  withXattr,
  XATTR_BYTES_MAX,
  xattrBytesOf,
} from './xattrs.ts';

/** The arguments of `setxattr`, or with a null `value` those of `removexattr`. */
export interface XattrChange {
  readonly name: string;
  readonly value: Uint8Array | null;
  /** What the attribute must be before the call. */
  readonly expected: 'absent' | 'present' | 'either';
  /** Whether the caller is outside the file's group, so that a new ACL clears set-group-ID. */
  readonly clearsSetGroup: boolean;
}

/** Returns the access that an inode has after a change. @throws {FileError} */
export function accessAfter(
  { usage, limits }: VolumeContext,
  inode: Inode,
  { name, value, expected, clearsSetGroup }: XattrChange,
): FileAccess {
  if (!isSupportedXattr(name)) throw new FileError('EOPNOTSUPP');
  if (expected === 'absent' && inode.xattrs.has(name)) throw new FileError('EEXIST');
  // On a disk, removing an ACL that is not there succeeds.
  if (expected === 'present' && !inode.xattrs.has(name) && !isAcl(name))
    throw new FileError('ENODATA');
  let access = { mode: inode.mode, xattrs: withXattr(inode.xattrs, name, value) };
  if (name === ACCESS_ACL && value !== null) {
    if (clearsSetGroup) access.mode &= ~MODE.setGroup;
    access = withAcl(access, value);
  }
  const bytes = xattrBytesOf(access.xattrs);
  const growth = bytes - xattrBytesOf(inode.xattrs);
  if (growth <= 0) return access;
  const isFull = inode.home === 'store' && usage.xattrBytes + growth > limits.xattrBytes;
  if (isFull || bytes > XATTR_BYTES_MAX) throw new FileError('ENOSPC');
  return access;
}

/**
 * Gives an inode a mode and extended attributes, and tells the store of the attributes. Returns
 * whether anything has changed.
 */
export function setAccess(
  { outbox, usage }: VolumeContext,
  inode: Inode,
  { mode, xattrs }: FileAccess,
): boolean {
  const old = inode.xattrs;
  const keepsXattrs = areSameXattrs(old, xattrs);
  if (keepsXattrs && mode === inode.mode) return false;
  inode.mode = mode;
  inode.xattrs = xattrs;
  if (inode.home !== 'store' || keepsXattrs) return true;
  usage.xattrBytes += xattrBytesOf(xattrs) - xattrBytesOf(old);
  outbox.add({ kind: 'xattrs', ino: inode.ino, xattrs });
  return true;
}

/** Returns the mode that a change of the owner leaves, or a write of someone other than root. */
export function modeWithoutSetIds(mode: number): number {
  if ((mode & MODE.type) === MODE.directory) return mode;
  const isGroupExecutable = (mode & 0o010) !== 0;
  return mode & ~(MODE.setUser | (isGroupExecutable ? MODE.setGroup : 0));
}
