/**
 * The memory budget of this process, and the limits that derive from it. A limit keeps one request
 * or one database within the budget. Together they can exceed it, which `memory-watch.ts` prevents.
 */

import { totalmem } from 'node:os';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';

import { QuorliteError } from '../pure/errors.ts';
import { cgroupMemoryBytes } from './cgroup.ts';

const MIB = 1_048_576;

/** Node itself and an idle node take about half of this. */
export const MEMORY_BYTES_MIN: number = 192 * MIB;

/** The limits that derive from the budget. */
type Share =
  | 'body'
  | 'bodies'
  | 'items'
  | 'pending'
  | 'queued'
  | 'result'
  | 'unread'
  | 'temporary'
  | 'allTemporary'
  | 'connections'
  | 'proxied'
  | 'threads'
  | 'rebuilds'
  | 'awake'
  | 'bookkeeping'
  | 'mainHeap'
  | 'workerHeap'
  | 'loadHeap'
  | 'pages'
  | 'changedPages'
  | 'log'
  | 'logOfRequest'
  | 'logInMemory'
  | 'logsAndPages'
  | 'history'
  | 'changes'
  | 'backlogs'
  | 'scratch';

const SHARES: Readonly<Record<Share, readonly [divisor: number, max: number]>> = {
  /** One request body, and all that are being received or parsed. */
  body: [32, 64 * MIB],
  bodies: [16, 256 * MIB],
  /** The elements of a JSON body. Each takes up to 300 bytes until the request is answered. */
  items: [2048, Infinity],
  /** The statements and parameters of one database's pending requests, and of a write queue. */
  pending: [16, 512 * MIB],
  queued: [32, 64 * MIB],
  /** The results of one request, and all responses that clients have not read yet. */
  result: [32, 64 * MIB],
  unread: [16, 512 * MIB],
  /** The temporary database that one session keeps between requests, and those of all sessions. */
  temporary: [32, 64 * MIB],
  allTemporary: [8, 512 * MIB],
  /** Each connection can hold 64 KiB of a request and of a response outside those limits. */
  connections: [262_144, 10_000],
  /** Connections in the application's proxy. Each can hold its window twice, and some buffers. */
  proxied: [MIB, 10_000],
  /** Worker threads of all databases. Each takes 15 MiB before it does any work. */
  threads: [64 * MIB, 64],
  /** Restores that run at the same time, and as many listings. Each caches 32 MiB of pages. */
  rebuilds: [512 * MIB, 4],
  /** The databases in memory. `open-files.ts` may lower it. */
  awake: [2 * MIB, 1000],
  /** Their replies for retries, and their recent digests. With more, large ones sleep sooner. */
  bookkeeping: [8, Infinity],
  /** SQLite's heap on the main thread, on a worker thread, and for a file that is being loaded. */
  mainHeap: [8, 128 * MIB],
  workerHeap: [8, 256 * MIB],
  loadHeap: [4, 512 * MIB],
  /** The recent pages of one database, and those that one long write changes. More go to disk. */
  pages: [32, 64 * MIB],
  changedPages: [32, 32 * MIB],
  /** The log of one database between checkpoints, and what one request may add to it. */
  log: [32, 16 * MIB],
  logOfRequest: [8, 256 * MIB],
  /** What stays in memory of a log that no checkpoint can shorten. The journal has the rest. */
  logInMemory: [12, 48 * MIB],
  /** The logs and the recent pages of all databases. More go to disk. */
  logsAndPages: [8, 2048 * MIB],
  /** The entries that wait for the history's files, and the changed rows for a checkpoint. */
  history: [128, 64 * MIB],
  changes: [32, 512 * MIB],
  /** What no majority has yet of all volumes. Beyond it, each queue shrinks to its minimum. */
  backlogs: [16, Infinity],
  /** The WALs and journals that all mounts keep in memory. More go to disk. */
  scratch: [8, Infinity],
};

/** The pages' part of `logsAndPages`. Both parts hold one and a half busy databases. */
const PAGES_PART = 3 / 8;

/** The name under which worker threads inherit the budget. */
const INHERITED = 'quorlite:memory';

let budget = getEnvironmentData(INHERITED) as number | undefined;

/** What the node's mount processes took when they were last measured. */
let mountsBytes = 0;

/** The budget in bytes: the one that was set, or else the container's or the machine's memory. */
export function memoryBytes(): number {
  budget ??= Math.max(MEMORY_BYTES_MIN, availableBytes());
  return budget;
}

/** Returns what the mounts leave of the budget, but at least what a node needs. */
export function nodeMemoryBytes(): number {
  return Math.max(MEMORY_BYTES_MIN, memoryBytes() - mountsBytes);
}

/** Notes the memory of the mounts. */
export function setMountsBytes(bytes: number): void {
  mountsBytes = bytes;
}

/** The default budget of a node beside an application, which gets at least a third. */
export function budgetBesideApplication(): number {
  return Math.max(MEMORY_BYTES_MIN, Math.floor((availableBytes() * 2) / 3));
}

/** Sets the budget, before a node starts. @throws {QuorliteError} `configuration` */
export function setMemoryBytes(bytes: number): void {
  if (!(bytes >= MEMORY_BYTES_MIN)) {
    const text = `Cannot run in ${bytes} bytes of memory: give at least ${MEMORY_BYTES_MIN}`;
    throw new QuorliteError('configuration', text);
  }
  budget = bytes;
  setEnvironmentData(INHERITED, bytes);
}

/** Returns a limit that derives from the budget: a number of things, or of bytes. */
export function memoryShare(name: Share): number {
  const [divisor, max] = SHARES[name];
  return Math.min(max, Math.floor(memoryBytes() / divisor));
}

/** Returns the memory for the recent pages of all databases. */
export function pageFramesBytes(): number {
  return Math.floor(PAGES_PART * memoryShare('logsAndPages'));
}

/**
 * Returns the memory for all logs, and for each. `allBytes` shrinks as the mounts grow. Otherwise
 * full logs would take the node to where it refuses requests.
 */
export function logMemoryLimits(): { readonly allBytes: number; readonly eachBytes: number } {
  const part = (memoryShare('logsAndPages') - pageFramesBytes()) / memoryBytes();
  return {
    get allBytes() {
      return Math.floor(part * nodeMemoryBytes());
    },
    eachBytes: memoryShare('logInMemory'),
  };
}

/**
 * Returns the size of the page cache. It never shrinks, so it gets a part only of what the budget
 * has beyond the 512 MiB that a busy node can need.
 */
export function pageCacheBytes(): number {
  const spare = Math.max(0, memoryBytes() - 512 * MIB);
  return Math.min(2048 * MIB, Math.floor(spare / 8));
}

/**
 * Returns shared memory that takes room only where it is written, and goes back to the system when
 * it is freed. V8 maps a growable buffer itself. It takes any other from `calloc`, and once glibc
 * has freed a large block, it serves all up to that size from its heap, and seldom returns them.
 *
 * Give each view its length: one that follows the buffer's is several times slower.
 */
export function mapSharedMemory(bytes: number): SharedArrayBuffer {
  return new SharedArrayBuffer(bytes, { maxByteLength: bytes });
}

function availableBytes(): number {
  return Math.min(totalmem(), cgroupMemoryBytes() ?? (process.constrainedMemory() || Infinity));
}
