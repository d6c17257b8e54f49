import type { Inode } from './inode.ts';
import type { Steps } from './protocol.ts';

/** Programs share locks through such files, and rebuild them at each start. */
const LOCK_FILE = /^lock\.mdb$|[.-](?:lock|lck|shm)$/;

/** More reports at a time would only fill the log. */
const REPORTED_MAX = 100;

/**
 * Finds the files that are written through a shared mapping and not synced. The kernel sends such
 * pages for `msync`, for `close`, or by itself after half a minute. Only what follows tells which.
 */
export class Mappings {
  /** The path under which each file was reported. */
  readonly #reported = new Map<Inode, string>();
  readonly #synced = new WeakSet<Inode>();

  *onPagesWritten(inode: Inode): Steps {
    const isKnown = this.#reported.has(inode) || this.#synced.has(inode);
    if (isKnown || inode.links === 0 || this.#reported.size === REPORTED_MAX) return;
    if (LOCK_FILE.test(inode.ownSlot.name)) return;
    this.#reported.set(inode, inode.path);
    yield { kind: 'notice', path: inode.path, subject: 'mapped' };
  }

  /** A program that syncs its mapping knows what is safe, so its file is not reported again. */
  *onSynced(inode: Inode): Steps {
    if (this.#reported.has(inode)) this.#synced.add(inode);
    yield* this.onClosed(inode);
  }

  *onClosed(inode: Inode): Steps {
    const path = this.#reported.get(inode);
    this.#reported.delete(inode);
    if (path !== undefined) yield { kind: 'notice', path, subject: 'mapping saved' };
  }
}
