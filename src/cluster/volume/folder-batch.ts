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

/** Writes to one block that follow each other. */
interface BlockWrite {
  readonly id: bigint;
  readonly start: number;
  end: number;
  readonly pieces: Uint8Array[];
}

/** Joins the changes of several file calls into one transaction of the folder's database. */
export class FolderBatch {
  bytes = 0;
  /** Whether it leaves rows in `cut`, whose blocks must be deleted before any other change. */
  hasCuts = false;
  /** Whether a database may need another name afterwards, or be unused. */
  movesDatabases = false;
  readonly #steps: (Change | BlockWrite)[] = [];
  /** The last write to each file whose bytes it changes, or null after a cut. */
  readonly #writes = new Map<InodeNumber, BlockWrite | null>();
  readonly #inodes = new Map<InodeNumber, StoredInode>();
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
    return [...steps, ...this.#inodes.values().map(storeInode)];
  }

  #write({ ino, position, data }: Extract<FolderChange, { kind: 'write' }>): void {
    this.bytes += data.length;
    for (let at = 0; at < data.length;) {
      const id = blockAt(ino, position + at);
      const start = (position + at) % BLOCK_BYTES;
      const piece = data.subarray(at, at + BLOCK_BYTES - start);
      let write = this.#writes.get(ino);
      if (write?.id !== id || write.end !== start) {
        write = { id, start, end: start, pieces: [] };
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
    const sql = this.hasCuts
      ? 'INSERT INTO cut VALUES (?, ?)'
      : 'DELETE FROM block WHERE id BETWEEN ? AND ?';
    this.#steps.push([sql, low, high]);
  }
}

function keyOf({ parent, name }: { parent: InodeNumber; name: string }): [bigint, Uint8Array] {
  return [BigInt(parent), bytesOfName(name)];
}

function statementOf({ id, start, pieces }: BlockWrite): Change {
  const data = pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces);
  if (data.length === BLOCK_BYTES) return ['REPLACE INTO block VALUES (?, ?)', id, data];
  return [WRITE_PART, id, BigInt(start), data];
}
