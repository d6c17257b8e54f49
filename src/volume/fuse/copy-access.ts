/** Gives copies the owners, modes, times and extended attributes of their originals. */

import fs from 'node:fs';

import { must } from '../../base/pure/assert.ts';
import { type FileAccess, forAnotherGroup, modeWithoutAcls, withMode } from '../core/acl.ts';
import { MODE } from '../core/inode.ts';
import type { Attributes } from '../core/protocol.ts';
import { applyModeAndTimes } from './disk-files.ts';
import { readXattrs, tryWriteXattrs, XATTR_BATCH_FILES } from './disk-xattrs.ts';

/** The attributes of an original. */
export type OriginalFile = Attributes & FileAccess;

/** The mode while attributes are set, for which a user other than root needs the right to write. */
const PRIVATE = 0o700;

/**
 * A copy that cannot have its group or its ACL gets a narrower mode, so that access never widens.
 * Add each directory after its entries, and call `flush` at the end. The copies must have no ACLs.
 */
export class AccessCopier {
  /** How many copies have another owner or group than their originals. */
  otherOwners = 0;
  /** How many lack an extended attribute. */
  incomplete = 0;
  readonly #onLost: (file: Buffer, names: readonly string[]) => void;
  readonly #waiting = new Map<Buffer, OriginalFile>();

  /** `onLost` gets the extended attributes that a copy lacks. */
  constructor(onLost: (file: Buffer, names: readonly string[]) => void) {
    this.#onLost = onLost;
  }

  async add(file: Buffer, original: OriginalFile): Promise<void> {
    this.#waiting.set(file, { ...original, ...this.#copyOwner(file, original) });
    if (this.#waiting.size === XATTR_BATCH_FILES) await this.flush();
  }

  async flush(): Promise<void> {
    const extended = [...this.#waiting].filter(([, { xattrs }]) => xattrs.size > 0);
    for (const [file, { target }] of extended) if (target === null) fs.chmodSync(file, PRIVATE);
    await tryWriteXattrs(
      new Map(extended.map(([file, one]) => [file, withMode(one, PRIVATE).xattrs])),
    );
    const found = await readXattrs(extended.map(([file]) => file));
    for (const [at, [file, original]] of extended.entries()) {
      const written = must(found[at], () => `File ${at} was not read`);
      const lost = new Map(
        [...original.xattrs].filter(([name]) => typeof written === 'string' || !written.has(name)),
      );
      if (lost.size === 0) continue;
      this.#waiting.set(file, {
        ...original,
        mode: modeWithoutAcls({ ...original, xattrs: lost }),
      });
      this.incomplete++;
      this.#onLost(file, [...lost.keys()]);
    }
    for (const [file, original] of this.#waiting) applyModeAndTimes(file, original);
    this.#waiting.clear();
  }

  /** Returns the access that suits the owner and the group which the copy could get. */
  #copyOwner(file: Buffer, { uid, gid, mode, xattrs }: OriginalFile): FileAccess {
    try {
      fs.lchownSync(file, process.geteuid?.() === 0 ? uid : -1, gid);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== 'EPERM' && code !== 'EINVAL' && code !== 'ENOTSUP') throw error;
    }
    const copy = fs.lstatSync(file);
    if (copy.uid !== uid || copy.gid !== gid) this.otherOwners++;
    const access = { mode: copy.uid === uid ? mode : mode & ~MODE.setUser, xattrs };
    return copy.gid === gid ? access : forAnotherGroup(access);
  }
}
