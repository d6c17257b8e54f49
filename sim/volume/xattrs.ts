/**
 * Extended attributes and ACLs on an ordinary disk, by acl(5). An ACL is written as octal digits:
 * those of the owner, the group and others; or those of the owner, user 7, the group, the mask and
 * others.
 */

import type { XattrChange } from '../../src/volume/core/access-changes.ts';
import { decodeAcl, encodeAcl } from '../../src/volume/core/acl.ts';
import { MODE } from '../../src/volume/core/inode.ts';
import { ACCESS_ACL, DEFAULT_ACL, isAcl, type Xattrs } from '../../src/volume/core/xattrs.ts';
import type { Draw } from '../common/random.ts';

/** Values by their names. Each character stands for a byte, except in an ACL. */
export type ModelXattrs = Readonly<Record<string, string>>;

interface ModelAccess {
  readonly mode: number;
  readonly xattrs: ModelXattrs;
}

interface XattrCall {
  readonly name: string;
  readonly value: string | null;
}

/** `chmod` changes the mask of an ACL, and not its entry for the group. */
export function afterChmod({ mode, xattrs }: ModelAccess, permissions: number): ModelAccess {
  const digits = (permissions & 0o777).toString(8).padStart(3, '0');
  const acl = xattrs[ACCESS_ACL];
  const changed = acl && { [ACCESS_ACL]: digits.charAt(0) + acl.slice(1, 3) + digits.slice(1) };
  return { mode: (mode & MODE.type) | permissions, xattrs: { ...xattrs, ...changed } };
}

/** An ACL sets the mode, and is kept only if it says more. */
export function afterSetting(
  { mode, xattrs }: ModelAccess,
  { name, value }: XattrCall,
): ModelAccess {
  const { [name]: _old, ...others } = xattrs;
  if (value === null) return { mode, xattrs: others };
  if (name !== ACCESS_ACL) return { mode, xattrs: { ...others, [name]: value } };
  return {
    mode: (mode & MODE.type) | Number.parseInt(value.charAt(0) + value.slice(-2), 8),
    xattrs: value.length === 3 ? others : { ...others, [name]: value },
  };
}

/** A new inode gets the default ACL of its directory, within the mode that was asked for. */
export function afterCreation({ mode }: ModelAccess, directory: ModelXattrs): ModelAccess {
  const value = directory[DEFAULT_ACL];
  if (value === undefined || (mode & MODE.type) === MODE.symlink) return { mode, xattrs: {} };
  const xattrs = (mode & MODE.type) === MODE.directory ? { [DEFAULT_ACL]: value } : {};
  const inherited = afterSetting({ mode, xattrs }, { name: ACCESS_ACL, value });
  return afterChmod(inherited, inherited.mode & mode & 0o777);
}

/** Returns a valid call for a file or a directory. */
export function drawXattr(draw: Draw, { mode, xattrs }: ModelAccess): XattrCall {
  const isDirectory = (mode & MODE.type) === MODE.directory;
  const name = draw.pick(['user.\u00ff', ACCESS_ACL, isDirectory ? DEFAULT_ACL : 'trusted.a']);
  if (name in xattrs && draw.percent(40)) return { name, value: null };
  if (!isAcl(name)) return { name, value: draw.pick(['', 'a', '\0\u00fe'.repeat(70)]) };
  const digits = Array.from({ length: draw.pick([3, 5, 5]) }, () => draw.below(8));
  return { name, value: digits.join('') };
}

/** Returns a call as the kernel passes it on. */
export function xattrChangeOf({ name, value }: XattrCall): XattrChange {
  const bytes = value === null ? null : bytesOf(name, value);
  return { name, value: bytes, expected: 'either', clearsSetGroup: false };
}

/** Returns attributes as a disk has them. */
export function realXattrsOf(xattrs: ModelXattrs): Xattrs {
  return new Map(Object.entries(xattrs).map(([name, value]) => [name, bytesOf(name, value)]));
}

/** Reverses `realXattrsOf`. */
export function modelXattrsOf(xattrs: Xattrs): ModelXattrs {
  return Object.fromEntries([...xattrs].map(([name, value]) => [name, textOf(name, value)]));
}

function bytesOf(name: string, value: string): Uint8Array {
  if (!isAcl(name)) return new Uint8Array(Buffer.from(value, 'latin1'));
  const tags = value.length === 3 ? [1, 4, 32] : [1, 2, 4, 16, 32];
  return encodeAcl(tags.map((tag, at) => ({ tag, rights: Number(value[at]), id: 7 })));
}

function textOf(name: string, value: Uint8Array): string {
  if (!isAcl(name)) return Buffer.from(value).toString('latin1');
  const digits = decodeAcl(value).map(({ rights }) => rights);
  return digits.join('');
}
