/**
 * Gives the space in a metadata database back: large files move to blobs, and `VACUUM` drops the
 * free pages. Each step is one transaction that leaves all files as they are, so a tenure may end
 * at any point. The history gets a copy of each dropped page, which can push out its older moments.
 * So only an operator begins this, or a disk that is too full for any history.
 */

import { QuorliteError } from '../../../base/pure/errors.ts';
import { abortable } from '../../../base/system/abortable.ts';
import { memoryShare } from '../../../base/system/memory.ts';
import type { Scope } from '../../../base/system/scope.ts';
import { Serial } from '../../../base/system/serial.ts';
import { PAGE_COPIES } from '../../core/commit-room.ts';
import { PIECE_BYTES } from '../../core/protocol.ts';
import { STREAM_BYTES_MIN } from '../../tables/blob-writer.ts';
import { INODE_BYTES } from '../../tables/content-size.ts';
import type { VolumeGroup } from '../../tables/group.ts';
import { BLOCK_BITS, BLOCK_BYTES } from '../../tables/metadata-schema.ts';
import type { FileRange, MetadataTable } from '../../tables/metadata-table.ts';
import type { SpaceAccount } from './account.ts';

/** The dependencies of `MetadataCompaction`. */
export interface MetadataCompactionParts {
  readonly scope: Scope;
  readonly metadata: Pick<VolumeGroup, 'select' | 'vacuum'>;
  readonly table: MetadataTable;
  readonly account: SpaceAccount;
  /** Runs a task between two transactions of the application. Its failure ends the tenure. */
  readonly enqueue: (task: () => Promise<void>) => void;
}

/** The answer to `POST /volumes/compact`. */
export interface CompactionProgress {
  readonly movedBytes: number;
  /** The size of the metadata database now. */
  readonly databaseBytes: number;
  readonly done: boolean;
}

/** One request moves files for about this long. */
const SLICE_MS = 5000;

/** The pause between two pieces, which leaves time to the application. */
const PAUSE_MS = 10;

const LOOK_MS = 2000;
const RETRY_MS = 600_000;

/** A full disk gains too little from fewer free pages. */
const FREE_BYTES_MIN = 4 * PIECE_BYTES;

const NO_ROOM = 'a disk is too full. Free some space, and run the command again';

const IS_LARGE = `token IS NULL AND size >= ${STREAM_BYTES_MIN}`;

/** Selects the next blocks of large files after the block ?1. A hole has no block. */
const NEXT_BLOCKS = `SELECT id, ino, length(data) AS length,
    id % (1 << ${BLOCK_BITS}) * ${BLOCK_BYTES} AS position
  FROM inode CROSS JOIN block
  ON id > max(?1, (ino << ${BLOCK_BITS}) - 1) AND id < (ino + 1) << ${BLOCK_BITS}
  WHERE ino >= ?1 >> ${BLOCK_BITS} AND ${IS_LARGE} AND length(data) > 0
  ORDER BY ino, id LIMIT ${Math.floor(PIECE_BYTES / BLOCK_BYTES)}`;

const MOVING_BYTES = `SELECT total(length(data)) AS bytes FROM inode CROSS JOIN block
  ON id >= ino << ${BLOCK_BITS} AND id < (ino + 1) << ${BLOCK_BITS} WHERE ${IS_LARGE}`;

const STAYING_BYTES = `SELECT total(iif(token NOT NULL OR ${IS_LARGE}, 0, size) + ${INODE_BYTES})
  AS bytes FROM inode`;

/** Lasts for one tenure. */
export class MetadataCompaction {
  readonly #parts: MetadataCompactionParts;
  readonly #runs = new Serial();
  /** The last block that the present pass has moved. */
  #lastBlock = 0n;

  constructor(parts: MetadataCompactionParts) {
    this.#parts = parts;
  }

  /** Shrinks the database whenever the disks are short of space, until the tenure ends. */
  async watch(): Promise<void> {
    const { scope, account } = this.#parts;
    for (; !scope.isStopped; await scope.sleep(LOOK_MS)) {
      const { usedBytes, freeBytes } = account.metadata;
      const pays = freeBytes >= Math.max(FREE_BYTES_MIN, usedBytes);
      if (!pays || !account.wantsShrinking || this.#obstacleOf(usedBytes) !== null) continue;
      const reason = await this.#between(() => this.#shrink());
      if (reason === null) continue;
      scope.logger.warn?.("Cannot shrink the database of a volume's folder", { reason });
      await scope.sleep(RETRY_MS);
    }
  }

  /** Works for some seconds. Call it until it is done. @throws {QuorliteError} */
  advance(): Promise<CompactionProgress> {
    return this.#runs.run(async () => {
      const { scope, account } = this.#parts;
      const deadline = scope.clock.now() + SLICE_MS;
      let movedBytes = 0;
      let done = false;
      if (this.#lastBlock === 0n) await this.#checkWorthwhile();
      while (!done && scope.clock.now() < deadline) {
        if (!(await account.hasRoom(PIECE_BYTES))) throw refusal(NO_ROOM);
        const bytes = await this.#between(() => this.#movePiece());
        if (bytes === null) done = true;
        else movedBytes += bytes;
        await scope.sleep(PAUSE_MS);
      }
      const failure = done ? await this.#between(() => this.#shrink()) : null;
      if (failure !== null) throw refusal(failure);
      const { usedBytes, freeBytes } = account.metadata;
      return { movedBytes, databaseBytes: usedBytes + freeBytes, done };
    });
  }

  /** Moving the files only takes more space, unless the database can shrink afterwards. */
  async #checkWorthwhile(): Promise<void> {
    const { metadata, account } = this.#parts;
    const [staying] = await metadata.select(STAYING_BYTES);
    const obstacle = this.#obstacleOf(Number(staying?.['bytes']));
    if (obstacle !== null) throw refusal(obstacle);
    const [moving] = await metadata.select(MOVING_BYTES);
    const neededBytes = Number(moving?.['bytes']);
    const { bytes, node } = account.report;
    // Blobs cannot use the free pages.
    const roomBytes = Math.max(0, bytes - account.metadata.freeBytes);
    if (neededBytes <= roomBytes) return;
    throw refusal(
      `${NO_ROOM}. The large files need ${Math.ceil(neededBytes / PIECE_BYTES)} MiB on node ` +
        `${node}, which has room for ${Math.floor(roomBytes / PIECE_BYTES)} MiB`,
    );
  }

  /** Returns how many bytes have moved, or null at the end of the pass. */
  async #movePiece(): Promise<number | null> {
    const { metadata, table } = this.#parts;
    const rows = await metadata.select(NEXT_BLOCKS, this.#lastBlock);
    const ranges: FileRange[] = [];
    this.#lastBlock = 0n;
    for (const { id, ino, position, length } of rows as unknown as (FileRange & { id: number })[]) {
      const last = ranges.at(-1);
      if (last?.ino === ino && last.position + last.length === position)
        ranges[ranges.length - 1] = { ...last, length: last.length + length };
      else ranges.push({ ino, position, length });
      this.#lastBlock = BigInt(id);
    }
    if (ranges.length === 0) return null;
    await table.addBlobs();
    const isMoved = await table.moveToBlobs(ranges);
    return isMoved ? ranges.reduce((sum, { length }) => sum + length, 0) : 0;
  }

  /** Returns why the database has not shrunk, or null. */
  async #shrink(): Promise<string | null> {
    const { metadata, account } = this.#parts;
    // A read wakes this node's copy, and waits until that has the last write.
    await metadata.select('SELECT 1');
    const { usedBytes, freeBytes } = account.metadata;
    if (freeBytes === 0) return null;
    const failure = this.#obstacleOf(usedBytes) ?? (await metadata.vacuum())?.message ?? null;
    await metadata.select('SELECT 1');
    return failure;
  }

  /** `VACUUM` is one write, whose log entries each node holds in memory. */
  #obstacleOf(usedBytes: number): string | null {
    const bytesMax = (memoryShare('logOfRequest') * 7) / 8;
    if (usedBytes > bytesMax)
      return (
        `its names and small files take ${Math.ceil(usedBytes / PIECE_BYTES)} MiB, and the limit ` +
        `is ${Math.floor(bytesMax / PIECE_BYTES)} MiB. See: quorlite help disk-space.md`
      );
    return this.#parts.account.room.rewrites < PAGE_COPIES * usedBytes ? NO_ROOM : null;
  }

  #between<T>(task: () => Promise<T>): Promise<T> {
    const { scope, enqueue } = this.#parts;
    const run = (): Promise<T> => new Promise((resolve) => enqueue(() => task().then(resolve)));
    return abortable(run, scope.signal);
  }
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot compact the volume: ${reason}`);
}
