/**
 * Finds write leases; see F_SETLEASE in fcntl(2). Opening a leased file sends its holder SIGIO,
 * which ends most programs. FUSE is not told of leases, and a read of /proc/locks waits for
 * milliseconds. So this looks at the descriptors of the threads that use a file, and reads
 * /proc/locks only when that gives no answer.
 *
 * A lease can begin between that look and the `open`. So once a mount has had a lease, the likely
 * next ones count too: those on a new handle, and on a handle that has had one.
 */

import { type DescriptorInfo, leasedInodes } from '../../process/processes.ts';
import type { HandleUsers } from '../core/mappings.ts';
import type { ThreadId } from '../core/open-files.ts';
import type { InodeNumber } from '../core/protocol.ts';
import { DescriptorThread } from './descriptor-thread.ts';

/** Descriptors by their inode number. A number may be of another mount. */
type DescriptorInfos = ReadonlyMap<InodeNumber, readonly DescriptorInfo[]>;

/** A server may have many sockets and ever new files. Searches get this share of the time. */
const SEARCH = { share: 0.01, burstMs: 200 };

/** Programs take a lease right after their `open`. A handle counts as new for this long. */
const NEW_MS = 1000;

/** What is known of one handle. */
interface WatchedHandle {
  readonly seenAt: number;
  checks: number;
  /** Its files in /proc, or null if the last search gave no answer. */
  paths: readonly string[] | null;
  wasLeased: boolean;
}

/** The write leases on the files of one mount. */
export class WriteLeases {
  readonly #descriptors = new DescriptorThread();
  readonly #handles = new WeakMap<HandleUsers, WatchedHandle>();
  readonly #used = new WeakSet<HandleUsers>();
  /** The searches of this round of the flusher. */
  readonly #searched = new Map<ThreadId, DescriptorInfos>();
  /** From this time on, the searches so far are within their share. */
  #paidAt = 0;
  #hasSeenLease = false;

  /** Whether the users of a file's handle have a write lease on it, or are likely to take one. */
  mayCover(ino: InodeNumber, users: HandleUsers): boolean {
    const now = performance.now();
    const unseen = { seenAt: now, checks: 0, paths: [], wasLeased: false };
    const handle: WatchedHandle = this.#handles.get(users) ?? unseen;
    this.#handles.set(users, handle);
    // The `open` may not have returned, and descriptors move. So search again, ever more rarely.
    const isDue = Number.isInteger(Math.log2(handle.checks + 1));
    const isAffordable = this.#owedMs < SEARCH.burstMs;
    if (!isDue || isAffordable) handle.checks++;
    if ((isDue || handle.paths === null) && isAffordable) handle.paths = this.#pathsOf(ino, users);
    handle.wasLeased ||= this.#isLeased(ino, handle);
    this.#hasSeenLease ||= handle.wasLeased;
    return handle.wasLeased || (this.#hasSeenLease && now - handle.seenAt < NEW_MS);
  }

  /** Looks at a handle's first read or write. During its `close`, a lease has no descriptor. */
  onUsed(ino: InodeNumber, users: HandleUsers): void {
    if (this.#used.has(users)) return;
    this.#used.add(users);
    // A program that opens many files must leave time for the searches of the rounds.
    if (this.#owedMs > SEARCH.burstMs / 10) return;
    const handle = this.#handles.get(users);
    if (handle !== undefined) handle.checks = 0;
    this.#searched.clear();
    this.mayCover(ino, users);
    this.#searched.clear();
  }

  endRound(): void {
    this.#searched.clear();
  }

  /** How much longer the searches have taken than their share. */
  get #owedMs(): number {
    return (this.#paidAt - performance.now()) * SEARCH.share;
  }

  #isLeased(ino: InodeNumber, { paths }: WatchedHandle): boolean {
    if (paths?.length === 0) return false;
    const infos = paths === null ? null : this.#descriptors.read(paths);
    if (infos === null) return leasedInodes().includes(ino);
    return infos.some((info) => info.hasWriteLease && info.ino === ino);
  }

  #pathsOf(ino: InodeNumber, users: HandleUsers): string[] | null {
    const paths: string[] = [];
    for (const thread of new Set([users.opener, users.last])) {
      const infos = this.#search(thread);
      if (infos === null) return null;
      for (const { path } of infos.get(ino) ?? []) paths.push(path);
    }
    return paths;
  }

  #search(thread: ThreadId): DescriptorInfos | null {
    const earlier = this.#searched.get(thread);
    if (earlier !== undefined) return earlier;
    // The start does not count. On a busy machine, it would use up the searches of several seconds.
    this.#descriptors.start();
    const beganAt = performance.now();
    const all = this.#descriptors.read(thread);
    this.#paidAt = Math.max(this.#paidAt, beganAt) + (performance.now() - beganAt) / SEARCH.share;
    if (all === null) return null;
    const infos = Map.groupBy(all, ({ ino }) => ino);
    this.#searched.set(thread, infos);
    return infos;
  }
}
