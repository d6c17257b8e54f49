import { ACL_BYTES_MAX, type FileAccess, modeWithoutAcls, withMode } from './acl.ts';
import { aclsFirst, isAcl, isSupportedXattr, XATTR_BYTES_MAX, xattrBytesOf } from './xattrs.ts';

/** What a volume keeps of a file's access, and the names of the attributes that it does not. */
export interface CarriedAccess extends FileAccess {
  readonly lost: readonly string[];
}

/** Returns what moves into a volume. A file that loses an ACL gets a narrower mode. */
export function carriedAccess({ mode, xattrs }: FileAccess): CarriedAccess {
  const kept = new Map<string, Uint8Array>();
  const lost = new Map<string, Uint8Array>();
  let room = XATTR_BYTES_MAX;
  for (const [name, value] of aclsFirst(xattrs)) {
    const bytes = xattrBytesOf(new Map([[name, value]]));
    const fits = bytes <= room && (!isAcl(name) || value.length <= ACL_BYTES_MAX);
    if (fits && isSupportedXattr(name)) {
      kept.set(name, value);
      room -= bytes;
    } else lost.set(name, value);
  }
  // An ACL of another kind, as NFS has, may deny anything to anyone.
  const hasForeignAcl = [...lost.keys()].some(
    (name) => !isAcl(name) && /^system\..*acl/.test(name),
  );
  const narrowed = hasForeignAcl ? mode & ~0o77 : modeWithoutAcls({ mode, xattrs: lost });
  return { ...withMode({ mode, xattrs: kept }, narrowed), lost: [...lost.keys()] };
}
