/**
 * Follows the files that get the host name. A lock is reported at once, because a failover can come
 * while it is held. Any other name matters only if it lasts, which the store's timer decides.
 */

import { HOST_NAME_REPORTS_MAX, type HostNameCheck } from './host-names.ts';
import type { Inode } from './inode.ts';
import type { Steps } from './protocol.ts';

const LOCK_NAME = /(?<![bc])lock(?:s|file)?(?![a-z])|\blck\b|\.pid$/i;

/** A lock has little more than a process id and a host name. */
const LOCK_BYTES_MAX = 256;

/** The host names in the files of one tenure. */
export class HostNameWatch {
  readonly #check: HostNameCheck;
  /** The files whose name has the host name, each with the path that the store was told. */
  readonly #named = new Map<Inode, string>();
  readonly #locks = new Set<string>();
  /** A lock is often written under another name, just before it gets its own. */
  #shortFile: Inode | null = null;
  readonly #shortContent = new Uint8Array(LOCK_BYTES_MAX);

  constructor(check: HostNameCheck) {
    this.#check = check;
  }

  /** An inode has got a name. */
  *onNamed(inode: Inode): Steps {
    if (inode.home !== 'store') return;
    const isInName = this.#check.isInName(inode.ownSlot.name, inode.target);
    if (isLock(inode)) {
      if (isInName || this.#isInContent(inode)) yield* this.#reportLock(inode);
    } else if (isInName && !this.#named.has(inode) && this.#named.size < HOST_NAME_REPORTS_MAX) {
      this.#named.set(inode, inode.path);
      yield { kind: 'notice', path: inode.path, subject: 'host name made' };
    }
  }

  /** An inode is about to lose a name. */
  *onUnnamed(inode: Inode): Steps {
    const path = this.#named.get(inode);
    if (path === undefined) return;
    this.#named.delete(inode);
    yield { kind: 'notice', path, subject: 'host name gone' };
  }

  /** Whether `onWritten` needs the writes of a file. */
  isShort({ size, home }: Inode): boolean {
    return size <= LOCK_BYTES_MAX && home === 'store';
  }

  *onWritten(inode: Inode, position: number, data: Uint8Array): Steps {
    if (this.#shortFile !== inode) this.#shortContent.fill(0);
    this.#shortFile = inode;
    if (position + data.length <= LOCK_BYTES_MAX) this.#shortContent.set(data, position);
    if (isLock(inode) && this.#isInContent(inode)) yield* this.#reportLock(inode);
  }

  #isInContent(inode: Inode): boolean {
    if (this.#shortFile !== inode || !this.isShort(inode)) return false;
    return this.#check.isInText(String.fromCharCode(...this.#shortContent.subarray(0, inode.size)));
  }

  *#reportLock({ path }: Inode): Steps {
    if (this.#locks.has(path) || this.#locks.size === HOST_NAME_REPORTS_MAX) return;
    this.#locks.add(path);
    yield { kind: 'notice', path, subject: 'host name' };
  }
}

/** A lock can also be a directory with a file for its owner. */
function isLock({ ownSlot: { name, parent } }: Inode): boolean {
  return LOCK_NAME.test(name) || (parent.slot !== null && LOCK_NAME.test(parent.slot.name));
}
