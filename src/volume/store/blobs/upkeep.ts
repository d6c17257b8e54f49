/**
 * The active node's care for the table of blobs. It notes deaths, rewrites what is left of sparse
 * blobs as ordinary writes, and deletes the rows that no node needs. Each node's collector then
 * deletes the files.
 */

import type { GroupId } from '../../../base/pure/ids.ts';
import type { Alarm, Scope } from '../../../base/system/scope.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import { PIECE_BYTES } from '../../core/protocol.ts';
import type { BlobWriter } from '../../tables/blob-writer.ts';
import { IS_SPARSE } from '../../tables/extents.ts';
import type { VolumeGroup } from '../../tables/group.ts';
import type { FileRange, MetadataTable } from '../../tables/metadata-table.ts';

/** The dependencies of `BlobUpkeep`. */
export interface BlobUpkeepParts {
  readonly scope: Scope;
  readonly metadata: Pick<VolumeGroup, 'id' | 'select' | 'change' | 'writtenIndex'>;
  readonly table: MetadataTable;
  readonly writer: Pick<BlobWriter, 'close'>;
  /** Runs a task between two transactions of the application. Its failure ends the tenure. */
  readonly enqueue: (task: () => Promise<void>) => void;
  /** Whether the disks take one more piece. */
  readonly hasRoom: () => boolean;
  /** Returns the oldest state of a group that any member may keep. */
  readonly oldestKept: (group: GroupId) => Promise<Index>;
}

/** An application that overwrites a file soon kills the rest of a sparse blob itself. */
const DELAY_MS = 2000;

/** The pause between two steps, which leaves most of the time to the application. */
const PAUSE_MS = 20;

const PRUNE_MS = 60_000;

/** The most rows that one transaction deletes, and the most extents that it rewrites. */
const PRUNED_MAX = 10_000;
const EXTENTS_MAX = 200;

/** Selects extents of the first sparse blob after the id ?1. */
const SPARSE_EXTENTS = `SELECT id, ino, start, stop
  FROM (SELECT id, ino FROM blob WHERE ${IS_SPARSE} AND id > ?1 ORDER BY id LIMIT 1)
  CROSS JOIN extent USING (ino) WHERE blob = id LIMIT ${EXTENTS_MAX}`;

const FIRST_DEATH = 'SELECT min(died) AS died FROM blob WHERE live = 0';

const PRUNE = `DELETE FROM blob WHERE rowid IN
  (SELECT rowid FROM blob WHERE live = 0 AND died <= ? LIMIT ${PRUNED_MAX})`;

/** Lasts for one tenure. */
export class BlobUpkeep {
  readonly #parts: BlobUpkeepParts;
  readonly #alarm: Alarm;
  /** The present pass skips the blobs up to this id, because it could not read that one. */
  #skipped = '';
  readonly #pruning: Alarm;
  /** The oldest death in the table after a write, so that an idle database need not be woken. */
  #firstDeath = { died: Infinity, writtenIndex: 0 };

  constructor(parts: BlobUpkeepParts) {
    const { scope, enqueue } = parts;
    this.#parts = parts;
    this.#alarm = scope.alarm(() => enqueue(() => this.#step()));
    // A request of the metadata fails only with the tenure.
    const stop = (error: unknown): void => scope.stop(error);
    this.#pruning = scope.alarm(() => void this.#prune().catch(stop));
    this.#pruning.set(PRUNE_MS);
  }

  /** Call it after each transaction of the metadata. */
  look(): void {
    const { hasDead, hasSparse } = this.#parts.table.untidy;
    if (hasDead || hasSparse) this.#alarm.set(DELAY_MS);
  }

  async #step(): Promise<void> {
    const { metadata, table, writer } = this.#parts;
    if (table.untidy.hasDead) await table.noteDeaths();
    const rows = table.untidy.hasSparse ? await metadata.select(SPARSE_EXTENTS, this.#skipped) : [];
    const [first] = rows;
    if (first === undefined) {
      this.#skipped = '';
      return;
    }
    if (!this.#parts.hasRoom()) return this.#alarm.set(DELAY_MS);
    const id = String(first['id']);
    const ino = Number(first['ino']);
    const ranges: FileRange[] = [];
    let room = PIECE_BYTES;
    for (const { start, stop } of rows) {
      const length = Math.min(room, Number(stop) - Number(start));
      if (length > 0) ranges.push({ ino, position: Number(start), length });
      room -= length;
    }
    writer.close(ino, id);
    if (!(await table.moveToBlobs(ranges))) this.#skipped = id;
    this.#alarm.reset(PAUSE_MS);
  }

  async #prune(): Promise<void> {
    const { metadata, table, enqueue, oldestKept } = this.#parts;
    const { writtenIndex } = metadata;
    if (table.hasBlobs && writtenIndex !== this.#firstDeath.writtenIndex) {
      const [row] = await metadata.select(FIRST_DEATH);
      this.#firstDeath = { died: Number(row?.['died'] ?? Infinity), writtenIndex };
    }
    const { died } = this.#firstDeath;
    const oldest = died === Infinity ? 0 : await oldestKept(metadata.id);
    if (oldest < died) return this.#pruning.set(PRUNE_MS);
    enqueue(async () => {
      await metadata.change([[PRUNE, BigInt(oldest)]]);
      this.#pruning.set(PAUSE_MS);
    });
  }
}
