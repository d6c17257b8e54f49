/**
 * The rules of POSIX ACLs; see acl(5). The kernel validates and enforces an ACL. The file system
 * keeps it equal to the mode: the owner's entry, the mask and the entry for others are its digits.
 */

import { assert } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';
import { MODE } from './inode.ts';
import { ACCESS_ACL, DEFAULT_ACL, NO_XATTRS, withXattr, type Xattrs } from './xattrs.ts';

/** A mode, and the extended attributes that go with it. */
export interface FileAccess {
  readonly mode: number;
  readonly xattrs: Xattrs;
}

/** Whom an entry is for. Entries are in this order. */
export const ACL_TAG = { owner: 1, user: 2, ownGroup: 4, group: 8, mask: 16, other: 32 } as const;

/** `rights` is a digit of a mode. Only the entries `user` and `group` have a meaningful `id`. */
export interface AclEntry {
  readonly tag: number;
  readonly rights: number;
  readonly id: number;
}

/** FUSE reads an ACL into one page, which is enough for 511 entries. */
export const ACL_BYTES_MAX = 4096;

const ACL_VERSION = 2;
const ALL_RIGHTS = 7;
const READ = 4;

/** Whether `decodeAcl` can read a value. */
export function isWellFormedAcl(value: Uint8Array): boolean {
  return value.length % 8 === 4 && new ByteReader(value).u32() === ACL_VERSION;
}

/** Reads the value of an ACL's attribute; see linux/posix_acl_xattr.h. */
export function decodeAcl(value: Uint8Array): AclEntry[] {
  assert(isWellFormedAcl(value), () => `An ACL of ${value.length} bytes is malformed`);
  const reader = new ByteReader(value, 4);
  const entries: AclEntry[] = [];
  while (reader.left > 0)
    entries.push({ tag: reader.u16(), rights: reader.u16(), id: reader.u32() });
  return entries;
}

/** Reverses `decodeAcl`. */
export function encodeAcl(entries: readonly AclEntry[]): Uint8Array {
  const writer = new ByteWriter().u32(ACL_VERSION);
  for (const { tag, rights, id } of entries) writer.u16(tag).u16(rights).u32(id);
  return writer.copy();
}

/** Returns the access after `chmod`. Without an ACL, `xattrs` is the same object. */
export function withMode({ xattrs }: FileAccess, mode: number): FileAccess {
  const acl = xattrs.get(ACCESS_ACL);
  if (acl === undefined) return { mode, xattrs };
  const entries = decodeAcl(acl);
  const shifts = shiftsOf(entries);
  const changed = entries.map(({ tag, rights, id }) => {
    const shift = shifts.get(tag);
    return { tag, rights: shift === undefined ? rights : (mode >> shift) & ALL_RIGHTS, id };
  });
  return { mode, xattrs: withXattr(xattrs, ACCESS_ACL, encodeAcl(changed)) };
}

/** Returns the access after its ACL was set. An ACL that says no more than a mode is not kept. */
export function withAcl({ mode, xattrs }: FileAccess, acl: Uint8Array): FileAccess {
  const entries = decodeAcl(acl);
  let digits = 0;
  for (const [tag, shift] of shiftsOf(entries)) digits |= commonRights(entries, tag) << shift;
  return {
    mode: (mode & ~0o777) | digits,
    xattrs: withXattr(xattrs, ACCESS_ACL, hasMask(entries) ? acl : null),
  };
}

/** Returns the access of a new inode. The default ACL of its directory replaces the umask. */
export function inheritedAccess(
  directory: Xattrs,
  { mode, umask }: { readonly mode: number; readonly umask: number },
): FileAccess {
  const acl = directory.get(DEFAULT_ACL);
  const type = mode & MODE.type;
  if (acl === undefined || type === MODE.symlink) return { mode: mode & ~umask, xattrs: NO_XATTRS };
  const xattrs = withXattr(NO_XATTRS, DEFAULT_ACL, type === MODE.directory ? acl : null);
  const offered = withAcl({ mode, xattrs }, acl);
  return withMode(offered, offered.mode & mode);
}

/**
 * Returns a mode for a copy without ACLs, which gives nobody a right that they denied. A directory
 * is closed to those from whom its default ACL would have hidden new files.
 */
export function modeWithoutAcls({ mode, xattrs }: FileAccess): number {
  const own = xattrs.get(ACCESS_ACL);
  const inherited = xattrs.get(DEFAULT_ACL);
  let denied = own === undefined ? 0 : deniedBy(own);
  if (inherited !== undefined)
    for (const shift of [3, 0])
      if (((deniedBy(inherited) >> shift) & READ) !== 0) denied |= ALL_RIGHTS << shift;
  return mode & ~denied;
}

/**
 * Returns the access for a copy that has another group. Members of the old group then count as
 * others, and anyone may be in the new group.
 */
export function forAnotherGroup({ mode, xattrs }: FileAccess): FileAccess {
  const shared = (mode >> 3) & mode & ALL_RIGHTS;
  let access = { mode: (mode & ~(MODE.setGroup | 0o77)) | (shared << 3) | shared, xattrs };
  const own = xattrs.get(ACCESS_ACL);
  if (own !== undefined) access = withAcl(access, aclForAnotherGroup(own));
  const inherited = xattrs.get(DEFAULT_ACL);
  // Only with that bit did new files get the directory's group.
  if (inherited === undefined || (mode & MODE.setGroup) === 0) return access;
  return {
    ...access,
    xattrs: withXattr(access.xattrs, DEFAULT_ACL, aclForAnotherGroup(inherited)),
  };
}

/** Whether an ACL has a mask, as each one must that names a user or a group. */
export function hasMask(entries: readonly AclEntry[]): boolean {
  return entries.some(({ tag }) => tag === ACL_TAG.mask);
}

function aclForAnotherGroup(acl: Uint8Array): Uint8Array {
  const entries = decodeAcl(acl);
  const other = commonRights(entries, ACL_TAG.ownGroup, ACL_TAG.mask, ACL_TAG.other);
  const changed = new Map<number, number>([
    [ACL_TAG.ownGroup, other & commonRights(entries, ACL_TAG.group)],
    [ACL_TAG.other, other],
  ]);
  return encodeAcl(
    entries.map(({ tag, rights, id }) => ({ tag, rights: changed.get(tag) ?? rights, id })),
  );
}

/** Returns the bits for the group and for others that an ACL denies to someone in that class. */
function deniedBy(acl: Uint8Array): number {
  const { user, ownGroup, group, mask, other } = ACL_TAG;
  const entries = decodeAcl(acl);
  const hasNames = entries.some(({ tag }) => tag === user || tag === group);
  const ofNamed = hasNames ? commonRights(entries, user, group, mask) : ALL_RIGHTS;
  const ofGroup = commonRights(entries, user, ownGroup, mask);
  return ~((ofGroup << 3) | (ofNamed & commonRights(entries, other))) & 0o77;
}

/** Returns the rights that all entries with these tags have. */
function commonRights(entries: readonly AclEntry[], ...tags: number[]): number {
  const chosen = entries.filter(({ tag }) => tags.includes(tag));
  return chosen.reduce((common, { rights }) => common & rights, ALL_RIGHTS);
}

/** Returns where in a mode the rights of three entries are, by their tags. */
function shiftsOf(entries: readonly AclEntry[]): ReadonlyMap<number, number> {
  return new Map([
    [ACL_TAG.owner, 6],
    [hasMask(entries) ? ACL_TAG.mask : ACL_TAG.ownGroup, 3],
    [ACL_TAG.other, 0],
  ]);
}
