/** The extended attributes of an inode; see xattr(7). */

import { assert } from '../../base/pure/assert.ts';
import { ByteReader, ByteWriter } from '../../base/pure/bytes.ts';

/** Values by their names, in which each character stands for one byte. It is never changed. */
export type Xattrs = ReadonlyMap<string, Uint8Array>;

/** What most inodes have. */
export const NO_XATTRS: Xattrs = new Map();

/** The attribute that has an inode's own ACL. */
export const ACCESS_ACL = 'system.posix_acl_access';

/** The attribute of a directory that has the ACL for new inodes in it. */
export const DEFAULT_ACL = 'system.posix_acl_default';

/** The most encoded bytes of one inode's attributes. Linux cannot list more names than that. */
export const XATTR_BYTES_MAX = 65_536;

/** Whether an attribute is a POSIX ACL. */
export function isAcl(name: string): boolean {
  return name === ACCESS_ACL || name === DEFAULT_ACL;
}

/** Whether a volume can have an attribute. Other names belong to particular file systems. */
export function isSupportedXattr(name: string): boolean {
  return isAcl(name) || /^(?:user|trusted|security)\../s.test(name);
}

/** Returns attributes in the order in which to keep them, where there may not be room for all. */
export function aclsFirst(xattrs: Xattrs): Xattrs {
  return new Map([...xattrs].sort(([a], [b]) => Number(isAcl(b)) - Number(isAcl(a))));
}

/** Returns a copy in which one attribute is set, or with null removed. */
export function withXattr(xattrs: Xattrs, name: string, value: Uint8Array | null): Xattrs {
  const copy = new Map(xattrs);
  if (value === null) copy.delete(name);
  else copy.set(name, new Uint8Array(value));
  return copy;
}

/** Whether both have the same names and values. */
export function areSameXattrs(left: Xattrs, right: Xattrs): boolean {
  if (left.size !== right.size) return false;
  return [...left].every(([name, value]) => {
    const other = right.get(name);
    return other?.length === value.length && other.every((byte, at) => byte === value[at]);
  });
}

/** Returns the stored form: each name and each value, after its length. */
export function encodeXattrs(xattrs: Xattrs): Uint8Array {
  const writer = new ByteWriter();
  for (const [name, value] of xattrs) {
    writer.blob(Uint8Array.from(name, (character) => character.charCodeAt(0)));
    writer.blob(value);
  }
  return writer.copy();
}

/** Reverses `encodeXattrs`. */
export function decodeXattrs(bytes: Uint8Array): Xattrs {
  const reader = new ByteReader(bytes);
  const xattrs = new Map<string, Uint8Array>();
  while (reader.left > 0) {
    const name = String.fromCharCode(...reader.blob());
    xattrs.set(name, new Uint8Array(reader.blob()));
    assert(!reader.failed, () => `${bytes.length} bytes of extended attributes are malformed`);
  }
  return xattrs;
}

/** Returns the length of the stored form, to which the limits apply. */
export function xattrBytesOf(xattrs: Xattrs): number {
  return xattrs.size === 0 ? 0 : encodeXattrs(xattrs).length;
}
