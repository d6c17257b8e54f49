import { unreachable } from '../../base/pure/assert.ts';
import {
  type CommitStamp,
  type DatabaseToken,
  type FolderChange,
  type InodeNumber,
  PIECE_BYTES,
  type StoredInode,
} from '../../volume/core/protocol.ts';
import { xattrBytesOf } from '../../volume/core/xattrs.ts';
import type { Change } from '../catalog/ask.ts';
import {
  ADD_XATTRS,
  BLOCK_BYTES,
  blockAt,
  bytesOfName,
  storeInode,
  storeXattrs,
} from './folder-schema.ts';

/** The cluster stores the reply to a batch, for a retry, only if it is short. */
const STATEMENTS_MAX = 500;

/** One transaction deletes at most about this many blocks. */
export const DELETED_BLOCKS_MAX = 1024;

const WRITE_PART = `INSERT INTO block VALUES (?1, CAST(zeroblob(?2) || ?3 AS BLOB))
  ON CONFLICT DO UPDATE SET data = CAST(substr(data, 1, ?2) || zeroblob(?2 - length(data)) || ?3 ||
  substr(data, ?2 + length(?3) + 1) AS BLOB)`;

const REPLACE_PART = 'REPLACE INTO block VALUES (?1, CAST(zeroblob(?2) || ?3 AS BLOB))';

/** Writes to one block that follow each other. */
interface BlockWrite {
  readonly id: bigint;
  readonly start: number;
  end: number;
  /** Whether the block was cut off, but may still be in the table. */
  readonly isStale: boolean;
  readonly pieces: Uint8Array[];
}

/** Joins the changes of several file calls into one transaction of the folder's database. */
export class FolderBatch {
  readonly kind = 'folder';
  bytes = 0;
  /** Whether it leaves rows in `cut`, whose blocks must be deleted before any other change. */
  hasCuts = false;
  /** Whether a database may need another name afterwards, or be unused. */
  movesDatabases = false;
  readonly #steps: (Change | BlockWrite)[] = [];
  /** The last write to each file whose bytes it changes, or null after a cut. */
  readonly #writes = new Map<InodeNumber, BlockWrite | null>();
  readonly #inodes = new Map<InodeNumber, StoredInode>();
  /** The ranges of blocks that are cut off, and too many to delete in this transaction. */
  #cuts: (readonly [low: bigint, high: bigint])[] = [];
  #deletedBlocks = 0;
  #hasXattrs = false;

  /** Whether the changes of another call belong into the next batch. */
  get isFull(): boolean {
    const statements = this.#steps.length + this.#inodes.size;
    return this.hasCuts || this.bytes >= PIECE_BYTES || statements >= STATEMENTS_MAX;
  }

  changesBytesOf(ino: InodeNumber): boolean {
    return this.#writes.has(ino);
  }

  add(change: FolderChange): void {
    const steps = this.#steps;
    switch (change.kind) {
      case 'inode':
        this.#inodes.set(change.inode.ino, change.inode);
        return;
      case 'xattrs':
        if (!this.#hasXattrs) steps.push(...ADD_XATTRS);
        this.#hasXattrs = true;
        this.bytes += xattrBytesOf(change.xattrs);
        steps.push(storeXattrs(change.ino, change.xattrs));
        return;
      case 'remove':
        this.#inodes.delete(change.ino);
        steps.push(['DELETE FROM inode WHERE ino = ?', BigInt(change.ino)]);
        return;
      case 'link':
        steps.push(['INSERT INTO entry VALUES (?, ?, ?)', ...keyOf(change), BigInt(change.ino)]);
        return;
      case 'unlink':
        steps.push(['DELETE FROM entry WHERE parent = ? AND name = ?', ...keyOf(change)]);
        return;
      case 'write':
        return this.#write(change);
      case 'cut':
        return this.#cut(change);
      case 'release':
        steps.push(['REPLACE INTO token VALUES (?, 1, NULL)', change.token]);
        this.movesDatabases = true;
        return;
      case 'moved':
        this.movesDatabases = true;
        return;
      default:
        unreachable(change);
    }
  }

  /** Stores what the commits of a database have changed in its inode. Call it before `add`. */
  stamp(token: DatabaseToken, { timeNs, header }: CommitStamp): void {
    this.#steps.push([
      'UPDATE inode SET mtime = ?1, ctime = ?1, header = ?2 WHERE token = ?3',
      timeNs,
      header,
      token,
    ]);
  }

  statements(): Change[] {
    const steps = this.#steps.map((step) => ('pieces' in step ? statementOf(step) : step));
    const cuts = this.#cuts.map((range): Change => ['INSERT INTO cut VALUES (?, ?)', ...range]);
    return [...steps, ...cuts, ...this.#inodes.values().map(storeInode)];
  }

  #write({ ino, position, data }: Extract<FolderChange, { kind: 'write' }>): void {
    this.bytes += data.length;
    for (let at = 0; at < data.length;) {
      const id = blockAt(ino, position + at);
      const start = (position + at) % BLOCK_BYTES;
      const piece = data.subarray(at, at + BLOCK_BYTES - start);
      let write = this.#writes.get(ino);
      if (write?.id !== id || write.end !== start) {
        write = { id, start, end: start, isStale: this.#reuse(id), pieces: [] };
        this.#steps.push(write);
        this.#writes.set(ino, write);
      }
      write.pieces.push(piece);
      write.end += piece.length;
      at += piece.length;
    }
  }

  #cut({ ino, size, oldSize }: Extract<FolderChange, { kind: 'cut' }>): void {
    const kept = BigInt(size % BLOCK_BYTES);
    const low = blockAt(ino, size + BLOCK_BYTES - 1);
    const high = blockAt(ino, oldSize - 1);
    this.#writes.set(ino, null);
    if (kept > 0)
      this.#steps.push(['UPDATE block SET data = substr(data, 1, ?) WHERE id = ?', kept, low - 1n]);
    this.#deletedBlocks += Number(high - low) + 1;
    this.hasCuts ||= this.#deletedBlocks > DELETED_BLOCKS_MAX;
    if (this.hasCuts) this.#cuts.push([low, high]);
    else this.#steps.push(['DELETE FROM block WHERE id BETWEEN ? AND ?', low, high]);
  }

  /** Takes a block out of the ranges that will be deleted, and returns whether it was in one. */
  #reuse(id: bigint): boolean {
    const has = ([low, high]: readonly [bigint, bigint]): boolean => low <= id && id <= high;
    if (!this.#cuts.some(has)) return false;
    const divided = this.#cuts.flatMap((range) =>
      has(range) ? [[range[0], id - 1n] as const, [id + 1n, range[1]] as const] : [range],
    );
    this.#cuts = divided.filter(([low, high]) => low <= high);
    return true;
  }
}

function keyOf({ parent, name }: { parent: InodeNumber; name: string }): [bigint, Uint8Array] {
  return [BigInt(parent), bytesOfName(name)];
}

function statementOf({ id, start, isStale, pieces }: BlockWrite): Change {
  const data = pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces);
  if (data.length === BLOCK_BYTES) return ['REPLACE INTO block VALUES (?, ?)', id, data];
  return [isStale ? REPLACE_PART : WRITE_PART, id, BigInt(start), data];
}
