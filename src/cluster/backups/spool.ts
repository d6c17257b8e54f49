/** A backup is written to a local file first, so that a slow upload does not block its database. */

import { open, readdir, rm } from 'node:fs/promises';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

import type { DiskAccount } from '../../base/disk/account.ts';
import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { LargeFile } from '../../base/system/large-file.ts';
import type { Content, Range } from '../objects/object-store.ts';

const PREFIX = 'backup.tmp';

/** Writes a backup to the spool, and returns the way to read it back. */
export type SaveBackup = (pieces: Readable, signal: AbortSignal) => Promise<Content>;

/** Holds backups during their upload. */
export interface BackupSpool {
  /** Removes what an earlier process has left. Never rejects. */
  clear(): Promise<void>;
  /** Provides room for one backup of about `bytes`, until `work` has ended. */
  use<T>(bytes: number, work: (save: SaveBackup) => Promise<T>): Promise<T>;
}

/** Temporary files in the data directory. */
export class FileSpool implements BackupSpool {
  readonly #directory: string;
  readonly #logger: Logger;
  readonly #account: () => DiskAccount;
  /** The end of each backup that is under way, with the size of its database. */
  readonly #running = new Map<Promise<void>, number>();
  #files = 0;

  /** `account` is first called for a backup, when the node is open. */
  constructor(directory: string, logger: Logger, account: () => DiskAccount) {
    this.#directory = directory;
    this.#logger = logger;
    this.#account = account;
  }

  async clear(): Promise<void> {
    try {
      for (const name of await readdir(this.#directory))
        if (name.startsWith(PREFIX)) await rm(path.join(this.#directory, name));
    } catch (error) {
      this.#warn(error);
    }
  }

  async use<T>(bytes: number, work: (save: SaveBackup) => Promise<T>): Promise<T> {
    while (!this.#hasRoomFor(bytes)) {
      if (this.#running.size === 0)
        throw new Error('this node has too little free disk space for a copy of the database');
      await Promise.race(this.#running.keys());
    }
    const ended = Promise.withResolvers<void>();
    this.#running.set(ended.promise, bytes);
    let leftBytes = (): number => bytes;
    using _room = this.#account().promise(() => leftBytes());
    const file = path.join(this.#directory, `${PREFIX}.${this.#files++}`);
    try {
      return await work(async (pieces, signal) => {
        const written = new LargeFile(file);
        leftBytes = () => Math.max(0, bytes - written.length);
        await pipeline(pieces, written, { signal });
        leftBytes = () => 0;
        return { bytes: written.length, read: (range) => readRange(file, range) };
      });
    } finally {
      await rm(file, { force: true }).catch((error: unknown) => this.#warn(error));
      this.#running.delete(ended.promise);
      ended.resolve();
    }
  }

  /** Backups leave as much free as they take. So a small one works on an almost full disk. */
  #hasRoomFor(bytes: number): boolean {
    const leftBytes = this.#account().availableBytes(this.#directory, 'new') - bytes;
    return leftBytes >= this.#running.values().reduce((sum, other) => sum + other, bytes);
  }

  #warn(error: unknown): void {
    this.#logger.warn?.('Cannot remove the temporary backup file', { reason: messageOf(error) });
  }
}

async function readRange(name: string, { offset, bytes }: Range): Promise<Uint8Array> {
  await using file = await open(name);
  return (await file.read(new Uint8Array(bytes), { position: offset })).buffer;
}
