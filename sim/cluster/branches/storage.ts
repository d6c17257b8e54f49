/** The one place that all clusters of a story write their archive to. */

import zlib from 'node:zlib';

import { urlOfBranch } from '../../../src/cluster/archive/branches/folders.ts';
import { NOTICE_TIMES } from '../../../src/cluster/archive/branches/notice.ts';
import { type BranchId, ROOT } from '../../../src/cluster/archive/branches/records.ts';
import type { Access } from '../../../src/cluster/archive/encrypted-store.ts';
import { ArchiveService, type ArchiveSettings } from '../../../src/cluster/archive/service.ts';
import type { ArchiveStore } from '../../../src/cluster/archive/store.ts';
import { contentOf } from '../../../src/cluster/objects/object-store.ts';
import type { Lifetime } from '../../common/lifetime.ts';
import type { Draw } from '../../common/random.ts';
import { Bucket, CHECK_MS } from '../bucket.ts';
import type { Cluster } from '../cluster.ts';
import type { World } from '../world.ts';

/** `down` refuses all requests. The others name the uploads for which the storage has no room. */
export type StorageFault = 'down' | 'anything' | 'large bases' | 'bases' | 'blobs';

/** Only the bases of the padded database are larger. */
export const LARGE_BASE_BYTES = 16_000;

const REQUEST_MS = 10;
const FOLDER = /^branch\/([\da-f]+)\//;
const SIGN = /^branches\/([\da-f]+)$/;

/** The objects, their faults, and the operator's keys. */
export class Storage {
  fault: StorageFault | null = null;
  /** The keys that a command or a process gets now. Empty for an archive without encryption. */
  keys: readonly string[];
  /** Hears of each object that a node has deleted. */
  onRemoved: () => void = () => {};
  readonly #world: World;
  readonly #bucket: Bucket;
  readonly #draw: Draw;
  readonly #begun = new Set<BranchId>();

  constructor({ world, bucket }: Cluster) {
    this.#world = world;
    this.#bucket = bucket;
    this.#draw = world.drawFor('storage');
    this.keys = bucket.access.keys.slice(0, 1);
  }

  /** The archive as a command sees it, which no fault touches. */
  access(branch: BranchId | null = null): Access {
    const access = { store: this.#bucket.access.store, keys: this.keys };
    return { ...access, url: urlOfBranch(access, branch) };
  }

  /** Returns a text that changes whenever a branch gains or loses an object. */
  signatureOf(branch: BranchId): string {
    const isOwn = (path: string): boolean => branchOf(path) === branch && !path.includes('probe/');
    return `${this.keys.join()} ${this.#bucket.paths.filter(isOwn).join()}`;
  }

  /**
   * Returns an object of another branch that has had a log. The root keeps its keys, which release
   * 0.8 refuses.
   */
  strayBeside(branch: BranchId | null): string | undefined {
    const others = this.#begun.difference(new Set([branch]));
    return this.#bucket.paths.find(
      (path) => others.has(branchOf(path)) && !path.startsWith('keys/'),
    );
  }

  /** Removes the objects that `earlier` lacks. Returns a function that adds them again. */
  async withhold(earlier: ReadonlySet<string>): Promise<() => Promise<void>> {
    const { store } = this.#bucket.access;
    const withheld = new Map<string, Uint8Array | null>();
    for (const path of this.paths.difference(earlier)) {
      withheld.set(path, await store.get(path));
      await store.remove(path);
    }
    return async () => {
      for (const [path, bytes] of withheld)
        if (bytes !== null) await store.put(path, contentOf(bytes));
    };
  }

  get paths(): ReadonlySet<string> {
    return new Set(this.#bucket.paths);
  }

  /** Returns the store of a process. `onLog` hears of each log object that it adds. */
  storeFor(lifetime: Lifetime, onLog: (branch: BranchId) => void): ArchiveStore {
    const { store } = this.#bucket.access;
    const ask = async <T>(request: () => Promise<T>): Promise<T> => {
      const atMs = lifetime.time + this.#draw.exponential(REQUEST_MS);
      await new Promise<void>((resolve) => this.#world.events.at(atMs, lifetime, resolve));
      if (this.fault === 'down') throw new Error('the storage is down');
      return await request();
    };
    const upload = <T>(path: string, bytes: number, request: () => Promise<T>): Promise<T> =>
      ask(async () => {
        const name = path.replace(FOLDER, '');
        this.#requireRoom(name, bytes);
        const result = await request();
        if (!name.startsWith('log/') || result === 'exists' || result === 'unsupported')
          return result;
        this.#begun.add(branchOf(path));
        onLog(branchOf(path));
        return result;
      });
    return {
      place: store.place,
      has: (path) => ask(() => store.has(path)),
      get: (path, range) => ask(() => store.get(path, range)),
      remove: (path) => ask(() => store.remove(path).then(() => this.onRemoved())),
      put: (path, content) => upload(path, content.bytes, () => store.put(path, content)),
      create: (path, bytes) => upload(path, bytes.length, () => store.create(path, bytes)),
      async *list(folder, after, onSize) {
        await ask(() => Promise.resolve());
        yield* store.list(folder, after, onSize);
      },
    };
  }

  #requireRoom(name: string, bytes: number): void {
    const { fault } = this;
    const lacksRoom = name.startsWith('base/')
      ? fault === 'bases' || (fault === 'large bases' && bytes > LARGE_BASE_BYTES)
      : fault === 'blobs' && name.startsWith('blob/');
    if (!lacksRoom && fault !== 'anything') return;
    this.#world.count(`branches: no room for ${fault}`);
    throw new Error('the storage is full');
  }
}

/** Gives the nodes of one cluster their options for the storage. */
export class StorageClient extends Bucket {
  /** The branch that `--restore-from` chooses. */
  source: BranchId | null = null;
  readonly #storage: Storage;
  readonly #onLog: (branch: BranchId) => void;

  constructor(world: World, storage: Storage, onLog: (branch: BranchId) => void) {
    super(world);
    this.#storage = storage;
    this.#onLog = onLog;
  }

  override serviceFor(lifetime: Lifetime, settings: ArchiveSettings): ArchiveService {
    const { keys, url = null } = this.#storage.access(this.source);
    const archiveKey = keys.length === 0 ? null : keys.join();
    const restoreFrom = settings.restoreFrom === null ? null : url;
    return new ArchiveService(
      { ...settings, archiveKey, restoreFrom },
      {
        openStore: () => this.#storage.storeFor(lifetime, this.#onLog),
        compress: (bytes) => Promise.resolve(zlib.zstdCompressSync(bytes)),
        checkMs: CHECK_MS,
        shareBytes: { bucket: 4096, directory: 4096 },
        notice: NOTICE_TIMES,
      },
    );
  }
}

function branchOf(path: string): BranchId {
  return (FOLDER.exec(path) ?? SIGN.exec(path))?.[1] ?? ROOT;
}
