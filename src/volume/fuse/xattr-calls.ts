/** Translates FUSE's requests for extended attributes. */

import type { XattrChange } from '../core/access-changes.ts';
import { ACL_TAG, type AclEntry, decodeAcl, encodeAcl, hasMask } from '../core/acl.ts';
import { FileError } from '../core/inode.ts';
import type { Steps } from '../core/protocol.ts';
import type { Volume } from '../core/volume.ts';
import { isAcl } from '../core/xattrs.ts';
import type { FuseReply, FuseRequest, Owner } from './messages.ts';

const FEATURE = {
  /** The volume applies the umask, because a default ACL replaces it. */
  dontMask: 1 << 6,
  posixAcl: 1 << 20,
  /**
   * The volume clears set-ID bits. In return, the kernel remembers that a file has no
   * `security.capability`, for which it would otherwise ask before each write.
   */
  handleKillprivV2: 1 << 28,
  setxattrExt: 1 << 29,
} as const;

/** The flags of `fuse_init_out` for extended attributes and ACLs. */
export const XATTR_FEATURES: number =
  FEATURE.dontMask | FEATURE.posixAcl | FEATURE.handleKillprivV2 | FEATURE.setxattrExt;

const GETXATTR_IN = { size: 0, name: 8 } as const;
const SETXATTR_IN = { flags: 4, shortEnd: 8, ownFlags: 8, end: 16 } as const;
const ACL_KILL_SGID = 1;

/** By the flags of setxattr(2). */
const EXPECTED: readonly XattrChange['expected'][] = ['either', 'absent', 'present'];

/** The usual answer, made once because its stack would cost more than the call. */
const NO_SUCH_ATTRIBUTE = new FileError('ENODATA');

/** The calls for extended attributes on one mount. */
export class XattrCalls {
  readonly #volume: Volume;
  readonly #reply: FuseReply;
  readonly #soleOwner: Owner | null;
  #hasLongHeader = false;

  constructor(volume: Volume, reply: FuseReply, soleOwner: Owner | null) {
    this.#volume = volume;
    this.#reply = reply;
    this.#soleOwner = soleOwner;
  }

  /** Takes the features that the kernel offers. */
  onInit(offered: number): void {
    this.#hasLongHeader = (offered & FEATURE.setxattrExt) !== 0;
  }

  get(request: FuseRequest): void {
    const name = request.text(GETXATTR_IN.name);
    const value = this.#volume.xattrs(request.ino).get(name);
    if (value === undefined) throw NO_SUCH_ATTRIBUTE;
    if (!isAcl(name)) return this.#answer(request, value);
    this.#answer(request, encodeAcl(decodeAcl(value).filter((entry) => !this.#isHidden(entry))));
  }

  /** As on a disk, only root sees the names of trusted attributes. */
  list(request: FuseRequest): void {
    const isRoot = request.caller.uid === 0 && this.#soleOwner === null;
    const names = [...this.#volume.xattrs(request.ino).keys()];
    const visible = names.filter((name) => isRoot || !name.startsWith('trusted.'));
    this.#answer(request, Buffer.from(visible.map((name) => `${name}\0`).join(''), 'latin1'));
  }

  *set(request: FuseRequest): Steps {
    const expected = EXPECTED[request.u32(SETXATTR_IN.flags)];
    if (expected === undefined) throw new FileError('EINVAL');
    const nameAt = this.#hasLongHeader ? SETXATTR_IN.end : SETXATTR_IN.shortEnd;
    const name = request.text(nameAt);
    const given = request.rest(nameAt + name.length + 1);
    const old = this.#volume.xattrs(request.ino).get(name);
    const value = isAcl(name) && old !== undefined ? this.#keepHidden(given, old) : given;
    const clearsSetGroup =
      this.#hasLongHeader && (request.u32(SETXATTR_IN.ownFlags) & ACL_KILL_SGID) !== 0;
    yield* this.#volume.setXattr(request.ino, { name, value, expected, clearsSetGroup });
  }

  remove(request: FuseRequest): Steps {
    const removal = { value: null, expected: 'present', clearsSetGroup: false } as const;
    return this.#volume.setXattr(request.ino, { ...removal, name: request.text(0) });
  }

  /** A request with the size 0 asks only for the length. */
  #answer(request: FuseRequest, bytes: Uint8Array): void {
    const size = request.u32(GETXATTR_IN.size);
    if (size === 0) this.#reply.u64(bytes.length);
    else if (size < bytes.length) throw new FileError('ERANGE');
    else this.#reply.raw(bytes);
  }

  /** In a user namespace, the kernel rejects a whole ACL that names another user or group. */
  #isHidden({ tag, id }: AclEntry): boolean {
    if (this.#soleOwner === null) return false;
    const { uid, gid } = this.#soleOwner;
    return (tag === ACL_TAG.user && id !== uid) || (tag === ACL_TAG.group && id !== gid);
  }

  /** A program that edits an ACL does not mean to remove the entries that it cannot see. */
  #keepHidden(given: Uint8Array, old: Uint8Array): Uint8Array {
    const entries = decodeAcl(given);
    const hidden = decodeAcl(old).filter((entry) => this.#isHidden(entry));
    if (hidden.length === 0 || !hasMask(entries)) return given;
    return encodeAcl([...entries, ...hidden].sort((a, b) => a.tag - b.tag || a.id - b.id));
  }
}
