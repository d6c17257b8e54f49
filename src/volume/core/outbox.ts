import type { Inode } from './inode.ts';
import type { FolderChange, Notice, Steps } from './protocol.ts';

/** More notices in one term would only fill the log. */
const NOTICES_MAX = 1000;

/** Collects the changes of one file call, so that they take effect together. */
export class Outbox {
  /** Whether the call may return only when a majority has all changes so far. */
  mustWait = false;
  #changes: FolderChange[] = [];
  readonly #inodes = new Set<Inode>();
  readonly #noticed = new Set<string>();

  add(change: FolderChange): void {
    this.#changes.push(change);
  }

  /** Adds the attributes that `inode` has at the next `flush`, if it is in the store then. */
  save(inode: Inode): void {
    this.#inodes.add(inode);
  }

  /** Sends what was collected. The volume must then be in a state that a program could see. */
  *flush(): Steps {
    const changes = this.#changes;
    for (const inode of this.#inodes)
      if (inode.home === 'store') changes.push({ kind: 'inode', inode: inode.snapshot() });
    if (this.#inodes.size > 0) this.#inodes.clear();
    if (changes.length === 0) return;
    this.#changes = [];
    yield { kind: 'changes', changes };
  }

  /** Tells the operator about a file, once. */
  *notice({ path }: Inode, subject: Notice['subject']): Steps {
    const key = `${subject} ${path}`;
    const isMinor = subject === 'kept as bytes' || subject === 'mapped';
    if (this.#noticed.has(key) || (isMinor && this.#noticed.size >= NOTICES_MAX)) return;
    this.#noticed.add(key);
    yield { kind: 'notice', path, subject };
  }
}
