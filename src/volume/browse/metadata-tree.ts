import { createHash } from 'node:crypto';

import { must } from '../../base/pure/assert.ts';
import type { Pace } from '../../database/history/pace.ts';
import { MODE } from '../core/inode.ts';
import { type DatabaseToken, type InodeNumber, ROOT } from '../core/protocol.ts';
import { ALL_EXTENTS, type FileExtent } from '../past/metadata-files.ts';
import { type MetadataPages, MetadataSql } from '../past/metadata-sql.ts';
import type { BlobReader } from '../tables/extent-contents.ts';
import { BLOCK_BYTES, blockAt, bytesOfName, nameOfBytes } from '../tables/metadata-schema.ts';
import type { BytePath } from './spelling.ts';

/** A name and its inode. `name`, `target` and `header` have a character for each byte. */
export interface TreeEntry {
  readonly name: string;
  readonly ino: InodeNumber;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly size: number;
  readonly mtimeMs: number;
  readonly ctimeMs: number;
  readonly target: string;
  readonly token: DatabaseToken | null;
  readonly header: string;
}

/** A query runs on the main thread, so it reads at most this many entries, inodes or blocks. */
const ENTRIES_MAX = 256;
const INODES_MAX = 4096;
const BLOCKS_MAX = 32;

const ENTRY = `SELECT json_object('name', hex(name), 'ino', ino, 'mode', mode, 'uid', uid,
  'gid', gid, 'size', size, 'mtimeMs', mtime / 1000000, 'ctimeMs', ctime / 1000000,
  'target', hex(target), 'token', token, 'header', hex(header))`;

const CHILDREN = `${ENTRY} FROM entry CROSS JOIN inode USING (ino) WHERE parent = ?`;

const BLOCKS = `SELECT (id - ?1) || ' ' || hex(data) FROM block WHERE id >= ?1 AND id < ?2
  AND NOT EXISTS (SELECT 1 FROM cut WHERE id BETWEEN low AND high)`;

const LAST_CHANGE = `SELECT json_array(max(ino), max(ctime) / 1000000)
  FROM (SELECT ino, ctime FROM inode WHERE ino > ? ORDER BY ino LIMIT ${INODES_MAX})
  HAVING count(*) > 0`;

/** Whether there is an entry, and it is a directory. */
export function isDirectory(entry: TreeEntry | null): boolean {
  return entry !== null && (entry.mode & MODE.type) === MODE.directory;
}

/** The names and plain files in one state of a metadata database. */
export class MetadataTree implements Disposable {
  readonly #sql: MetadataSql;
  #lastChangeMs: number | null = null;

  constructor(pages: MetadataPages) {
    this.#sql = new MetadataSql(pages);
  }

  /** Follows no link. Returns null if there is no such path. */
  find(path: BytePath): TreeEntry | null {
    const root = this.#sql.run(`${ENTRY} FROM inode, (SELECT '' AS name) WHERE ino = ${ROOT}`);
    let entry = entryOf(must(root, () => 'The volume has no root'));
    for (const name of path) {
      const row = this.#sql.run(`${CHILDREN} AND name = ?`, BigInt(entry.ino), bytesOfName(name));
      if (row === null) return null;
      entry = entryOf(row);
    }
    return entry;
  }

  /** Yields the entries of a directory from the name `first` on, in the order of their bytes. */
  *children({ ino }: TreeEntry, first: string): Generator<TreeEntry, undefined> {
    const sql = `${CHILDREN} AND name >= unhex(?) ORDER BY name LIMIT ${ENTRIES_MAX}`;
    for (let from = first; ;) {
      const rows = this.#sql.rows(sql, BigInt(ino), bytesOfName(from).toString('hex'));
      const entries = Array.from(rows, entryOf);
      yield* entries;
      const last = entries[ENTRIES_MAX - 1];
      if (last === undefined) return;
      from = `${last.name}\0`;
    }
  }

  *extents({ ino }: TreeEntry): Generator<FileExtent, undefined> {
    if (this.#sql.run("SELECT name FROM sqlite_schema WHERE name = 'extent'") === null) return;
    const sql = `${ALL_EXTENTS} WHERE extent.ino = ? ORDER BY start`;
    for (const row of this.#sql.rows(sql, BigInt(ino))) yield JSON.parse(row) as FileExtent;
  }

  /** Yields all bytes of a plain file. @throws as `blobs.read` */
  async *contents(entry: TreeEntry, blobs: BlobReader): AsyncGenerator<Uint8Array> {
    const extents = this.extents(entry);
    try {
      let extent = extents.next().value;
      for (let start = 0; start < entry.size; start += BLOCKS_MAX * BLOCK_BYTES) {
        const stop = Math.min(entry.size, start + BLOCKS_MAX * BLOCK_BYTES);
        const piece = this.#readBlocks(entry, { start, stop });
        while (extent !== undefined && extent.start < stop) {
          const from = Math.max(start, extent.start);
          const covered = piece.subarray(from - start, extent.stop - start);
          await blobs.read(extent.ref, extent.offset + from - extent.start, covered);
          if (extent.stop > stop) break;
          extent = extents.next().value;
        }
        yield piece;
      }
    } finally {
      extents.return(undefined);
    }
  }

  /** Returns a digest of how a plain file is stored. It reads no blob. */
  async digest(entry: TreeEntry, pace: Pace): Promise<string> {
    const hash = createHash('sha256');
    const blocks = this.#sql.rows(BLOCKS, blockAt(entry.ino, 0), blockAt(entry.ino + 1, 0));
    const extents = this.extents(entry).map((one) => JSON.stringify({ ...one, ref: one.ref.id }));
    for (const rows of [blocks, extents])
      for (const row of rows) {
        hash.update(row);
        if (pace.isDue) await pace.pause();
      }
    return hash.digest('hex');
  }

  /** Returns the latest `ctimeMs` of all inodes. */
  async lastChangeMs(pace: Pace): Promise<number> {
    if (this.#lastChangeMs !== null) return this.#lastChangeMs;
    let lastMs = 0;
    let row = this.#sql.run(LAST_CHANGE, 0n);
    while (row !== null) {
      const [ino, ms] = JSON.parse(row) as [InodeNumber, number];
      lastMs = Math.max(lastMs, ms);
      if (pace.isDue) await pace.pause();
      row = this.#sql.run(LAST_CHANGE, BigInt(ino));
    }
    this.#lastChangeMs = lastMs;
    return lastMs;
  }

  [Symbol.dispose](): void {
    this.#sql[Symbol.dispose]();
  }

  /** `start` must begin a block. What is missing reads as zeros. */
  #readBlocks({ ino }: TreeEntry, { start, stop }: { start: number; stop: number }): Buffer {
    const piece = Buffer.alloc(stop - start);
    for (const row of this.#sql.rows(BLOCKS, blockAt(ino, start), blockAt(ino, stop - 1) + 1n)) {
      const [step, hex] = row.split(' ') as [string, string];
      piece.write(hex, Number(step) * BLOCK_BYTES, 'hex');
    }
    return piece;
  }
}

function entryOf(row: string): TreeEntry {
  const entry = JSON.parse(row) as TreeEntry;
  const { name, target, header } = entry;
  return { ...entry, name: fromHex(name), target: fromHex(target), header: fromHex(header) };
}

function fromHex(hex: string): string {
  return hex && nameOfBytes(Buffer.from(hex, 'hex'));
}
