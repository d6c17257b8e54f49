/**
 * The blobs of one volume on this node's disk.
 *
 * After a crash, the size of a file proves nothing. Its header is written only after the content
 * and the name were synced, and is not synced itself. So a header may say too little, but never too
 * much.
 */

import { hash } from 'node:crypto';

import { accountOf } from '../../base/disk/account.ts';
import { DirtyDirectories } from '../../base/disk/dirty-directories.ts';
import type { Disk, DiskFile } from '../../base/disk/disk.ts';
import { finished } from '../../base/disk/task.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Scope } from '../../base/system/scope.ts';
import { shardOf } from './blob-set.ts';
import {
  BLOB_HEADER_BYTES,
  type BlobId,
  type BlobRef,
  type BlobSpan,
  confirmedLengthIn,
  encodeBlobHeader,
  isBlobId,
  storedAt,
  storedBytesOf,
} from './format.ts';

/** Where the blobs of all volumes are. */
export interface BlobDisk {
  readonly disk: Disk;
  readonly scope: Scope;
  /** The node's data directory. */
  readonly dataPath: string;
  /** Stops the node. A second sync could report success for data that the kernel has dropped. */
  readonly onSyncFailed: (error: Error) => void;
  /** Called again and again while a sync takes long. */
  readonly onSyncSlow: () => void;
}

const SLOW_SYNC_MS = 250;

/** Returns the folder that has a folder of blobs for each volume. */
export function blobsPathOf(dataPath: string): string {
  return `${dataPath}/blobs`;
}

/** Returns the name of a volume's folder of blobs. A file system may confuse the volumes' own. */
export function blobKeyOf(volume: string): string {
  return hash('sha256', volume).slice(0, 32);
}

/** Its methods throw a `QuorliteError` with the code `disk`, `disk-full` or `stopping`. */
export class BlobFiles {
  /** How much this process has written. */
  writtenBytes = 0;
  readonly path: string;
  readonly #place: BlobDisk;
  readonly #dirty: DirtyDirectories;
  /** The shards whose own names this process has made durable, or is about to. */
  readonly #knownShards = new Set<string>();

  constructor(place: BlobDisk, key: string) {
    this.path = `${blobsPathOf(place.dataPath)}/${key}`;
    this.#place = place;
    this.#dirty = new DirtyDirectories(place.disk, place.scope.clock);
  }

  pathOf(id: BlobId): string {
    const shard = shardOf(id);
    return `${this.path}/${shard}/${id.slice(shard.length)}`;
  }

  /** Returns how much of a blob's content is known to be durable here. */
  confirmedLength(id: BlobId): number {
    return confirmedLengthIn(id, this.#read(id, { position: 0, length: BLOB_HEADER_BYTES }));
  }

  /** Returns the stored form of a span, unchecked. It is shorter if the file is. */
  read(id: BlobId, span: BlobSpan): Uint8Array {
    return this.#read(id, { position: storedAt(span.from), length: storedBytesOf(span) });
  }

  /** Writes the stored form of the content from `from` on, without a sync. */
  write(id: BlobId, from: number, stored: Uint8Array): void {
    accountOf(this.#disk).requireRoom(this.#place.dataPath, stored.length, 'copy');
    const file = this.#openOrCreate(id);
    try {
      file.write(stored, storedAt(from));
      this.writtenBytes += stored.length;
    } finally {
      file.close();
    }
  }

  /** Makes a blob durable, of which all content up to `length` was written. */
  async confirm({ id, length }: Pick<BlobRef, 'id' | 'length'>): Promise<void> {
    const before = this.confirmedLength(id);
    const file = this.#openOrCreate(id);
    try {
      // An earlier process may have created the file, and not have synced its name.
      if (before === 0) this.#noteNewName(shardOf(id));
      await this.#sync(file);
      if (length > before) file.write(encodeBlobHeader({ id, length }), 0);
    } finally {
      file.close();
    }
  }

  /** Returns the names of the folders that have the files. */
  shards(): string[] {
    const names = this.#disk.exists(this.path) ? this.#disk.list(this.path) : [];
    return names.filter((name) => isBlobId(`${name}000`));
  }

  /** Returns the blobs in a shard. Files with other names are not quorlite's, and stay. */
  list(shard: string): BlobId[] {
    const names = this.#disk.list(`${this.path}/${shard}`);
    return names.map((name) => shard + name).filter(isBlobId);
  }

  /** Deletes a blob. After a power failure it may be back, and is then deleted again. */
  remove(id: BlobId): void {
    this.#disk.remove(this.pathOf(id));
  }

  /** Deletes a shard's folder if it is empty, and then the volume's. */
  removeIfEmpty(shard: string): void {
    for (const path of [`${this.path}/${shard}`, this.path]) {
      if (this.#disk.list(path).length > 0) return;
      this.#knownShards.delete(shard);
      this.#disk.remove(path);
    }
  }

  /** A stopped node no longer has the lock on its directory. */
  get #disk(): Disk {
    this.#place.scope.signal.throwIfAborted();
    return this.#place.disk;
  }

  #read(id: BlobId, { position, length }: { position: number; length: number }): Uint8Array {
    const path = this.pathOf(id);
    if (!this.#disk.exists(path)) return NO_BYTES;
    const file = this.#disk.open(path, 'existing');
    try {
      const bytes = Buffer.allocUnsafe(length);
      return bytes.subarray(0, file.read(bytes, position));
    } catch (error) {
      // A sector that cannot be read is repaired like one with wrong bytes.
      if (error instanceof QuorliteError && error.code === 'disk') return NO_BYTES;
      throw error;
    } finally {
      file.close();
    }
  }

  #openOrCreate(id: BlobId): DiskFile {
    const path = this.pathOf(id);
    if (this.#disk.exists(path)) return this.#disk.open(path, 'existing');
    const shard = shardOf(id);
    if (!this.#disk.exists(`${this.path}/${shard}`)) {
      this.#knownShards.delete(shard);
      this.#disk.makeDirectory(`${this.path}/${shard}`);
    }
    const file = this.#disk.open(path, 'create');
    try {
      // The header then has a small page of its own in the cache, and is cheap to write again.
      file.write(encodeBlobHeader({ id, length: 0 }), 0);
      return file;
    } catch (error) {
      file.close();
      throw error;
    }
  }

  #noteNewName(shard: string): void {
    const { dataPath } = this.#place;
    this.#dirty.add(`${this.path}/${shard}`);
    if (this.#knownShards.has(shard)) return;
    this.#knownShards.add(shard);
    for (const path of [this.path, blobsPathOf(dataPath), dataPath]) this.#dirty.add(path);
  }

  async #sync(file: DiskFile): Promise<void> {
    const { scope, onSyncSlow, onSyncFailed } = this.#place;
    using waiting = scope.child();
    waiting.every(SLOW_SYNC_MS, onSyncSlow);
    const content = new Promise<void>((resolve, reject) => {
      file.syncSoon((error) => {
        if (error === null) return resolve();
        onSyncFailed(error);
        reject(error);
      });
    });
    await Promise.all([content, finished(this.#dirty.sync())]);
    scope.signal.throwIfAborted();
  }
}
