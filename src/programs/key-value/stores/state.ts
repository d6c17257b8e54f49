// All effects of a log entry are written to the store in one atomic batch: the changed objects, the
// replies to clients, and the entry's index. After a crash, the node resumes from the stored index,
// so no entry is applied twice.

import type { Disk } from '../../../base/disk/disk.ts';
import { must } from '../../../base/pure/assert.ts';
import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import type { CommandState } from '../../../replication/standalone/command-machine.ts';
import type { Request } from '../../../replication/standalone/formats.ts';
import { timeOfKey } from '../../../replication/standalone/kept-results.ts';
import { decodeItem, decodeJson, encodeItem, encodeJson } from '../formats.ts';
import { execute, type Item, PAGE, type Sets } from '../operations.ts';
import { readCopy, writeCopy } from './copy.ts';
import { keysIn, type Store } from './store.ts';

/** Prefixes of the keys in a store. Everything under `d/` is replicated. */
const DATA = 'd/';
const OBJECT = 'd/o/';
const REPLY = 'd/r/';
const QUEUE = 'd/q/';
const POSITION = 'position';

/**
 * Maximum total size of the replies that are stored for answering retries. All nodes must evict the
 * same replies, so nodes with different values of this constant are incompatible.
 */
const REPLY_BYTES_MAX = 16 * 1024 * 1024;
/** Bytes added to each reply's size when checking `REPLY_BYTES_MAX`. Must be equal on all nodes. */
const OVERHEAD_BYTES = 128;

/** Maximum number of keys whose version is cached. For other keys it is read from the store. */
const VERSIONS_MAX = 1_000_000;

/**
 * The initial state of the queue of stored replies. `first` is the sequence number of the oldest
 * reply, and `next` is the number that the next reply will get.
 */
const NO_REPLIES = { first: 0, next: 0, bytes: 0, forgottenMs: 0 };

/** Whether a node loads its objects' version numbers at startup or on first use. */
export type VersionLoading = 'start' | 'demand';

/** The options of `StoreState`. */
export interface StateOptions {
  readonly disk: Disk;
  /** If the store keeps its data only in memory, a copy of the data is saved in this directory. */
  readonly directory: string;
  readonly versions: VersionLoading;
  /**
   * Schedules `flush` for the end of the current event loop iteration, so that several log entries
   * are written in one batch. Without batching, a lagging node whose store syncs every write could
   * never catch up. If omitted, each entry is written immediately.
   */
  readonly defer?: (flush: () => void) => void;
}

/** Applies committed transactions to a `Store`, and reads objects from it. @internal */
export class StoreState implements CommandState {
  applied = 0;
  readonly #store: Store;
  readonly #options: StateOptions;
  readonly #versions = new Map<string, number>();
  #batch = new Map<string, Uint8Array | null>();
  /** Whether the batch is ready to flush: it is not empty and has no half-applied entry. */
  #isDue = false;
  #replies = { ...NO_REPLIES };

  constructor(store: Store, options: StateOptions) {
    this.#store = store;
    this.#options = options;
    if (!store.isDurable && options.disk.exists(this.#copyPath)) this.load(this.#copyPath);
    else if (store.get(POSITION) === null) this.#clear();
    else this.#start();
  }

  get(key: string): Item {
    return decodeItem(key, this.#read(OBJECT + key));
  }

  versionOf(key: string): number {
    return this.#versions.get(key) ?? this.#remember(this.get(key));
  }

  /** Returns one page of the objects whose keys sort after `after`, including deleted objects. */
  page(after: string): Item[] {
    this.#flush();
    const items: Item[] = [];
    let bytes = 0;
    for (const key of keysIn(this.#store, OBJECT, after)) {
      const item = this.get(key.slice(OBJECT.length));
      bytes += item.value?.length ?? 0;
      if (items.push(item) >= PAGE.items || bytes >= PAGE.bytes) break;
    }
    return items;
  }

  apply(commands: readonly Request[], index: number): readonly (Uint8Array | null)[] {
    this.#isDue = false;
    const replies = commands.map((command) => this.#once(command));
    this.applied = index;
    this.#isDue = true;
    if (this.#options.defer === undefined) this.#flush();
    else this.#options.defer(() => this.#flush());
    return replies;
  }

  persist(): void {
    this.#isDue = true;
    this.#flush();
    if (this.#store.isDurable) this.#store.sync();
    else this.save(this.#copyPath);
  }

  save(path: string): number {
    this.#flush();
    return writeCopy(this.#options.disk, path, this.#records());
  }

  /**
   * Replaces the store's contents with those of a file. The applied log index is removed first and
   * written last. If loading is interrupted, the next start finds no index and clears the store.
   */
  load(path: string): void {
    this.#clear();
    for (const batch of readCopy(this.#options.disk, path)) this.#store.write(batch);
    this.#start();
  }

  get #copyPath(): string {
    return `${this.#options.directory}/store.copy`;
  }

  #start(): void {
    const position = decodeJson(this.#need(POSITION)) as typeof NO_REPLIES & { applied: number };
    const { applied, ...replies } = position;
    this.applied = applied;
    this.#replies = replies;
    if (this.#options.versions === 'demand') return;
    for (const key of keysIn(this.#store, OBJECT)) {
      if (this.#versions.size >= VERSIONS_MAX) return;
      this.versionOf(key.slice(OBJECT.length));
    }
  }

  #clear(): void {
    this.#flush();
    this.#versions.clear();
    const keys = [POSITION, ...keysIn(this.#store, DATA)];
    this.#store.write(new Map(keys.map((key) => [key, null])));
  }

  /**
   * Executes a request at most once; a retry gets the stored reply. Returns null if the request is
   * so old that its reply may have been evicted.
   */
  #once({ key, command }: Request): Uint8Array | null {
    const replies = this.#replies;
    const known = this.#read(REPLY + key);
    if (known !== null || timeOfKey(key) <= replies.forgottenMs) return known;
    const { outcome, changed } = execute(decodeJson(command) as Sets, this);
    for (const item of changed) {
      this.#batch.set(OBJECT + item.key, encodeItem(item));
      this.#remember(item);
    }
    while (replies.bytes > REPLY_BYTES_MAX) {
      const place = `${QUEUE}${replies.first++}`;
      const oldest = decodeText(this.#need(place));
      replies.bytes -= OVERHEAD_BYTES + this.#need(REPLY + oldest).length;
      replies.forgottenMs = Math.max(replies.forgottenMs, timeOfKey(oldest));
      this.#batch.set(place, null).set(REPLY + oldest, null);
    }
    const reply = encodeJson(outcome);
    replies.bytes += OVERHEAD_BYTES + reply.length;
    this.#batch.set(REPLY + key, reply).set(`${QUEUE}${replies.next++}`, encodeText(key));
    return reply;
  }

  #remember({ key, version }: Item): number {
    const versions = this.#versions;
    if (versions.size < VERSIONS_MAX || versions.has(key)) versions.set(key, version);
    return version;
  }

  #flush(): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    this.#store.write(this.#batch.set(POSITION, this.#position()));
    this.#batch = new Map();
  }

  #position(): Uint8Array {
    return encodeJson({ applied: this.applied, ...this.#replies });
  }

  *#records(): Generator<[string, Uint8Array]> {
    for (const key of keysIn(this.#store, DATA)) yield [key, this.#need(key)];
    yield [POSITION, this.#position()];
  }

  #read(key: string): Uint8Array | null {
    const pending = this.#batch.get(key);
    return pending === undefined ? this.#store.get(key) : pending;
  }

  #need(key: string): Uint8Array {
    return must(this.#read(key), () => `The store has lost the key ${key}`);
  }
}
