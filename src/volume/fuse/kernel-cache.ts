/**
 * Decides how the kernel caches a file, so that SQLite's work takes fewer requests. Neither the
 * frames of a WAL nor the records of a journal are aligned with the kernel's pages.
 *
 * - The kernel divides such a write in two. A rollback journal is hardly ever read, so it bypasses
 *   the cache.
 * - No such write fills a page, so the kernel has each page of a new WAL, but none as valid. A
 *   checkpoint would read them one by one. Once they are dropped, the kernel reads ahead.
 * - A write to valid pages is not divided. So a WAL that SQLite begins to use again is dropped and
 *   read once. A frame then takes two requests instead of three.
 *
 * A drop must spare the pages of a write that is on its way. The kernel has copied the new bytes
 * there already, and a read in between would put the old ones back for good. Only `posix_fadvise`
 * spares such pages, and an `open` without `keepCache` does not.
 *
 * Another process does the work, and finds the WAL under a secret name. A thread of the mount that
 * waited for the mount would keep /dev/fuse open after a kill, so that no waiting call would fail.
 */

import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';

import { SYSTEM_ENVIRONMENT } from '../../base/system/system-programs.ts';
import { FileError, type Inode } from '../core/inode.ts';
import { type Attributes, type InodeNumber, ROOT } from '../core/protocol.ts';
import { companionOf } from '../core/sqlite-format.ts';
import type { Volume } from '../core/volume.ts';
import { type FuseRequest, OPENED } from './messages.ts';

/** Reading a shorter WAL page by page costs less than starting a process. */
const DROPPED_BYTES_MIN = 6_291_456;

/** A shorter WAL is seldom used again. The checkpoint of a longer one has read most of it. */
const RELOADED_BYTES = { min: 524_288, max: 33_554_432 };

/** Calls `posix_fadvise` for all of its input. The `dd` of BusyBox refuses, and drops nothing. */
const DROP = 'dd iflag=nocache count=0';

/** The second lookup fails. The kernel then forgets the name, which would keep a deleted WAL. */
const SCRIPTS: Readonly<Record<CacheJob['kind'], string>> = {
  drop: `${DROP} < "$FILE"; [ -e "$FILE" ]`,
  reload: `{ ${DROP}; cat; } < "$FILE"; [ -e "$FILE" ]`,
};

/** What `startCacheJob` does with the WAL that has the secret `name`. Both kinds drop its pages. */
export interface CacheJob {
  readonly kind: 'drop' | 'reload';
  readonly name: string;
}

/** The kernel's cache of one volume. */
export class KernelCache {
  readonly #volume: Volume;
  readonly #name = `.quorlite-${randomUUID()}`;
  /** All handles of such a file bypass the cache, so that none of them reads stale pages. */
  readonly #uncached = new WeakSet<Inode>();
  /** The size of each WAL at its last reload. */
  readonly #reloadedBytes = new WeakMap<Inode, number>();
  /** The WAL that the next lookup of the secret name finds, or null. */
  #wanted: InodeNumber | null = null;

  constructor(volume: Volume) {
    this.#volume = volume;
  }

  /** Returns the flags for the reply to a `create`. */
  onCreated(ino: InodeNumber): number {
    const inode = this.#volume.attributes(ino);
    const isJournal = companionOf(inode.ownSlot.name)?.role === 'journal';
    if (!isJournal || inode.home !== 'scratch') return OPENED.keepCache;
    this.#uncached.add(inode);
    return OPENED.directIo;
  }

  /** Returns the same for an `open`. */
  onOpened(ino: InodeNumber): number {
    return this.#uncached.has(this.#volume.attributes(ino)) ? OPENED.directIo : OPENED.keepCache;
  }

  /** A call on a file stages a commit. Returns a job, if that is worthwhile. */
  onStaging(ino: InodeNumber): CacheJob | null {
    const inode = this.#volume.attributes(ino);
    return isWal(inode) && inode.size >= DROPPED_BYTES_MIN ? this.#begin('drop', inode) : null;
  }

  /** A program has written to the start of a file. Returns a job, if that is worthwhile. */
  onStartWritten(ino: InodeNumber): CacheJob | null {
    const inode = this.#volume.attributes(ino);
    const bytesMin = Math.max(RELOADED_BYTES.min, 2 * (this.#reloadedBytes.get(inode) ?? 0));
    if (inode.size < bytesMin || inode.size > RELOADED_BYTES.max || !isWal(inode)) return null;
    this.#reloadedBytes.set(inode, inode.size);
    return this.#begin('reload', inode);
  }

  /** Whether a lookup is of the secret name. */
  isOwn(lookup: FuseRequest): boolean {
    return lookup.ino === ROOT && lookup.text(0) === this.#name;
  }

  /** Answers a lookup that `isOwn`. @throws {FileError} `ENOENT`, but for the first one */
  lookUp(): Attributes {
    const ino = this.#wanted;
    this.#wanted = null;
    if (ino === null || this.#volume.pathOf(ino) === null) throw new FileError('ENOENT');
    return this.#volume.lookUpNumber(ino);
  }

  #begin(kind: CacheJob['kind'], { ino }: Inode): CacheJob {
    this.#wanted = ino;
    return { kind, name: this.#name };
  }
}

/** Starts the process that opens a WAL in the mount at `root`. A failure only costs time. */
export function startCacheJob({ kind, name }: CacheJob, root: string): void {
  // Other users can read the arguments of a process, but not its environment.
  const env = { ...SYSTEM_ENVIRONMENT, FILE: `${root}/${name}` };
  try {
    spawn('/bin/sh', ['-c', SCRIPTS[kind]], { stdio: 'ignore', env }).on('error', () => {});
  } catch {
    // `spawn` throws some errors at once, such as a lack of memory.
  }
}

function isWal({ home, slot }: Inode): boolean {
  return home === 'scratch' && slot !== null && companionOf(slot.name)?.role === 'wal';
}
