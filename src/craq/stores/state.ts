// One batch holds everything that an entry changes: objects, replies and the position in the log.
// So after a crash the node goes on from the store's position, and applies no entry twice.

import { must } from '../../base/assert.ts';
import { decodeText, encodeText } from '../../base/bytes.ts';
import type { CommandState } from '../../consensus/command-machine.ts';
import type { Request } from '../../consensus/formats.ts';
import { timeOfKey } from '../../consensus/kept-results.ts';
import type { Disk } from '../../storage/disk.ts';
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

/** Size limit of the stored replies. This limit and `OVERHEAD_BYTES` are part of the format. */
const REPLY_BYTES_MAX = 16 * 1024 * 1024;
const OVERHEAD_BYTES = 128;

/** Maximum number of version numbers cached in memory. Others are read from the store. */
const VERSIONS_MAX = 1_000_000;

/** An empty queue of stored replies, which are numbered from `first` to `next - 1`. */
const NO_REPLIES = { first: 0, next: 0, bytes: 0, forgottenMs: 0 };

/** When a node reads the version numbers of its objects into memory. */
export type VersionLoading = 'start' | 'demand';

/** The options of `StoreState`. */
export interface StateOptions {
  readonly disk: Disk;
  /** The directory in which a non-durable store is saved. */
  readonly directory: string;
  readonly versions: VersionLoading;
  /**
   * Calls `flush` after this turn of the event loop, so that its entries share a batch. A store
   * that syncs each batch could not catch up otherwise. Missing: each entry is written at once.
   */
  readonly defer?: (flush: () => void) => void;
}

/** The committed objects of a node, in a store. */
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

  /** The next objects after a key, including deleted ones. */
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
   * Loads the store from a file. The log position is removed first and written last, so that a
   * partly loaded store counts as empty.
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

  /** Executes a request at most once, like `KeptResults`. A repeat gets the stored reply. */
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
