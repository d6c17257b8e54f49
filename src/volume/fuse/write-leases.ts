/**
 * Finds write leases; see F_SETLEASE in fcntl(2). Opening a leased file sends its holder SIGIO,
 * which ends most programs. FUSE is not told of leases, and a read of /proc/locks waits for
 * milliseconds. So this looks at the descriptors of the threads that use a file.
 *
 * A lease can begin between that look and the `open`. So once a mount has had a lease, the likely
 * next ones count too: those on a new handle, and on a handle that has had one.
 */

import { descriptorInfosOf, readDescriptorInfo } from '../../process/processes.ts';
import type { HandleUsers } from '../core/mappings.ts';
import type { ThreadId } from '../core/open-files.ts';
import type { InodeNumber } from '../core/protocol.ts';

/** Paths in /proc, by the inode number of their descriptors. A number may be of another mount. */
type DescriptorInfos = ReadonlyMap<InodeNumber, readonly string[]>;

/** Before Linux 5.14, only the line of a lock or a lease has the inode number. */
const INODE = /^(?:ino:\s+|lock:.* \w+:\w+:)(\d+)/m;
const WRITE_LEASE = /^lock:.* LEASE +(?:ACTIVE +WRITE|BREAKING +\w+) .* 00:\w+:(\d+) /m;

/** A server may have many sockets and ever new files. Searches get this share of the time. */
const SEARCH = { share: 0.01, burstMs: 200 };

/** Programs take a lease right after their `open`. A handle counts as new for this long. */
const NEW_MS = 1000;

/** What is known of one handle. */
interface WatchedHandle {
  readonly seenAt: number;
  checks: number;
  infos: readonly string[];
  wasLeased: boolean;
}

/** The write leases on the files of one mount. */
export class WriteLeases {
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
    const unseen = { seenAt: now, checks: 0, infos: [], wasLeased: false };
    const handle: WatchedHandle = this.#handles.get(users) ?? unseen;
    this.#handles.set(users, handle);
    // The `open` may not have returned, and descriptors move. So search again, ever more rarely.
    const isDue = Number.isInteger(Math.log2(handle.checks + 1));
    const isAffordable = this.#owedMs < SEARCH.burstMs;
    if (!isDue || isAffordable) handle.checks++;
    if (isDue && isAffordable) {
      const threads = [...new Set([users.opener, users.last])];
      handle.infos = threads.flatMap((thread) => this.#search(thread).get(ino) ?? []);
    }
    handle.wasLeased ||= handle.infos.some((path) => numberIn(path, WRITE_LEASE) === ino);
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

  #search(thread: ThreadId): DescriptorInfos {
    const earlier = this.#searched.get(thread);
    if (earlier !== undefined) return earlier;
    const beganAt = performance.now();
    const infos = Map.groupBy(descriptorInfosOf(thread), (path) => numberIn(path, INODE));
    this.#searched.set(thread, infos);
    this.#paidAt = Math.max(this.#paidAt, beganAt) + (performance.now() - beganAt) / SEARCH.share;
    return infos;
  }
}

function numberIn(path: string, pattern: RegExp): number {
  return Number(pattern.exec(readDescriptorInfo(path))?.[1]);
}
