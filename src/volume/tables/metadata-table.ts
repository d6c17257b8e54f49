import { assert, must } from '../../base/pure/assert.ts';
import type { Change } from '../../cluster/catalog/ask.ts';
import type { Row } from '../../cluster/catalog/records.ts';
import type { BlobRef } from '../../database/blobs/format.ts';
import {
  type Answers,
  type Extent,
  PAGE_BYTES,
  PIECE_BYTES,
  type Question,
  ROOT,
  type VolumeStart,
} from '../core/protocol.ts';
import type { BlobPlan, BlobWriter } from './blob-writer.ts';
import type { BlobReader } from './extent-contents.ts';
import {
  ADD_BLOBS,
  changeExtents,
  extentOf,
  HAS_BLOBS,
  EXTENTS,
  noteDeaths,
  storeBlobs,
  UNTIDY_BLOBS,
} from './extents.ts';
import type { VolumeGroup } from './group.ts';
import { DELETED_BLOCKS_MAX, MetadataBatch } from './metadata-batch.ts';
import {
  BLOCK_BITS,
  BLOCK_BYTES,
  blockAt,
  bytesOfName,
  inodeOf,
  BLOB_METADATA_FORMAT,
  nameOfBytes,
  PLAIN_METADATA_FORMAT,
  xattrsColumn,
  xattrsOf,
} from './metadata-schema.ts';

/** The most entries in one answer. */
const ENTRIES_MAX = 2000;

const BLOCKS_OF_INODE = `ino << ${BLOCK_BITS}, ((ino + 1) << ${BLOCK_BITS}) - 1`;

/** Marks what the previous tenure has left: deleted files that were open, and unfinished copies. */
const LEFTOVERS: readonly Change[] = [
  [`INSERT INTO cut SELECT ${BLOCKS_OF_INODE} FROM inode WHERE links = 0`],
  [`INSERT INTO cut SELECT ${BLOCKS_OF_INODE} FROM inode WHERE token NOT NULL`],
  ['DELETE FROM inode WHERE links = 0'],
  [
    'UPDATE token SET released = 1 WHERE token NOT IN (SELECT token FROM inode WHERE token ' +
      'NOT NULL)',
  ],
];

const LEFTOVER_XATTRS: Change = [
  'DELETE FROM xattr WHERE ino IN (SELECT ino FROM inode WHERE links = 0)',
];

/** Returns a row if only `count` of the next entries fit into one answer with their attributes. */
const FITTING_ENTRIES = `SELECT count FROM (
  SELECT count(*) OVER (ORDER BY name) AS count, total(bytes) OVER (ORDER BY name) AS sum FROM (
    SELECT name, length(data) AS bytes FROM entry LEFT JOIN xattr USING (ino)
    WHERE parent = ? AND name > ? ORDER BY name LIMIT ${ENTRIES_MAX}))
  WHERE sum > ${PIECE_BYTES} ORDER BY count LIMIT 1`;

/** Deletes some of the blocks that are cut off. It returns a row if more may be left. */
const DELETE_CUT: readonly Change[] = [
  [
    `DELETE FROM block WHERE id IN
     (SELECT id FROM cut CROSS JOIN block ON id BETWEEN low AND high LIMIT ${DELETED_BLOCKS_MAX})`,
  ],
  ['DELETE FROM cut WHERE NOT EXISTS (SELECT 1 FROM block WHERE id BETWEEN low AND high)'],
  ['SELECT 1 FROM cut LIMIT 1'],
];

/** Deletes the extents that the previous tenure has left. It must precede `LEFTOVERS`. */
const LEFTOVER_EXTENTS: Change = [
  `DELETE FROM extent WHERE ino IN
   (SELECT ino FROM inode WHERE links = 0 UNION ALL SELECT ino FROM inode WHERE token NOT NULL)`,
];

/** Selects the blocks from ?4 to ?5, in the columns of `EXTENTS`. `sum` has their data. */
const BLOCKS = `SELECT id % (1 << ${BLOCK_BITS}) * ${BLOCK_BYTES} AS start, NULL, NULL, NULL AS id,
  NULL, data AS sum FROM block WHERE block.id BETWEEN ?4 AND ?5`;

/** A search for a hole reads so many blocks and extents at a time. */
const RANGES_MAX = 256;

/** These select the first ranges with data. They have the parameters of `BLOCKS` and `EXTENTS`. */
const BLOCK_RANGES = `SELECT start, start + ${BLOCK_BYTES} AS stop FROM (
  SELECT id % (1 << ${BLOCK_BITS}) * ${BLOCK_BYTES} AS start FROM block
  WHERE id BETWEEN ?4 AND ?5 ORDER BY id LIMIT ${RANGES_MAX})`;
const EXTENT_RANGES = `SELECT start, stop FROM (${EXTENTS} ORDER BY start LIMIT ${RANGES_MAX})`;

/** Some bytes of a file. */
export type FileRange = Omit<Extract<Question, { kind: 'bytes' }>, 'kind'>;

/** A tenure's access to the blobs of its volume. */
export interface MetadataBlobs {
  readonly writer: BlobWriter;
  /** Fills `into` with content from `from` on. Returns false if no node can supply that. */
  readonly read: (ref: BlobRef, from: number, into: Uint8Array) => Promise<boolean>;
}

/** A `MetadataTable` outside any tenure. */
export type MetadataReader = Pick<MetadataTable, 'summary' | 'list' | 'read'>;

type MetadataGroup = Pick<VolumeGroup, 'change' | 'select' | 'writtenIndex'>;

/** Reads and changes the names, attributes and bytes of a volume. One change may run at a time. */
export class MetadataTable {
  /** What the last transaction with blobs has left for `BlobUpkeep`. */
  untidy: { readonly hasDead: boolean; readonly hasSparse: boolean } = untidyIn([]);
  readonly #group: MetadataGroup;
  readonly #blobs: MetadataBlobs | null;
  #readBlob: MetadataBlobs['read'] | null;
  /** It need not follow the first extended attribute: the core has all new ones in memory. */
  #format = PLAIN_METADATA_FORMAT;
  #hasBlobs = false;

  /** Without `blobs`, all bytes go to blocks. */
  constructor(group: MetadataGroup, blobs: MetadataBlobs | null) {
    this.#group = group;
    this.#blobs = blobs;
    this.#readBlob = blobs && blobs.read;
  }

  get hasBlobs(): boolean {
    return this.#hasBlobs;
  }

  /** Reads what a volume holds, outside any tenure. */
  static async readUsage(select: VolumeGroup['select']): Promise<VolumeStart['usage']> {
    const table = await MetadataTable.reader(select, null);
    return (await table.summary()).usage;
  }

  /** Its `read` throws what `blobs` throws. */
  static async reader(
    select: VolumeGroup['select'],
    blobs: BlobReader | null,
  ): Promise<MetadataReader> {
    const change = (): Promise<never> => Promise.reject(new Error('Only a term may write'));
    const table = new MetadataTable({ select, change, writtenIndex: 0 }, null);
    table.#readBlob = blobs && ((...range) => blobs.read(...range).then(() => true));
    await table.#readFormat();
    return table;
  }

  /** Deletes what no name leads to. Call it before any change of a tenure. */
  async clean(): Promise<void> {
    await this.#readFormat();
    const xattrs = this.#hasXattrs ? [LEFTOVER_XATTRS] : [];
    const extents = this.hasBlobs ? [LEFTOVER_EXTENTS] : [];
    // A use of blobs ends the claims of earlier tenures on all nodes.
    const pieces = this.#blobs !== null || this.hasBlobs ? [] : null;
    const changes = [...xattrs, ...extents, ...LEFTOVERS, ...DELETE_CUT];
    const left = await this.#group.change(changes, pieces);
    if (this.hasBlobs) this.untidy = untidyIn(await this.#group.select(...UNTIDY_BLOBS));
    if (left.length > 0) await this.#deleteCut();
  }

  async summary(): Promise<Pick<VolumeStart, 'root' | 'rootXattrs' | 'nextIno' | 'usage'>> {
    const [row] = await this.#group.select(
      `SELECT *, ${xattrsColumn(this.#format)} FROM inode WHERE ino = ${ROOT}`,
    );
    const root = must(row, () => 'The volume has no root');
    const xattrBytes = this.#hasXattrs ? '(SELECT total(length(data)) FROM xattr)' : '0';
    const [totals] = await this.#group.select(`SELECT max(ino) + 1 AS nextIno, count(*) AS inodes,
      count(token) AS databases, sum(iif(token IS NULL, size, 0)) AS bytes,
      ${xattrBytes} AS xattrBytes FROM inode`);
    const { nextIno, ...usage } = totals as unknown as VolumeStart['usage'] & { nextIno: number };
    return { root: inodeOf(root), rootXattrs: xattrsOf(root), nextIno, usage };
  }

  /** Commits a batch in one transaction with `positions`. */
  async commit(batch: MetadataBatch, positions: readonly Change[]): Promise<void> {
    const plan = this.#planFor(batch);
    const statements = [...batch.statements(plan?.inBlobs), ...positions];
    if (plan === null) await this.#group.change(statements);
    else await this.#commitWithBlobs(statements, plan);
    if (batch.hasCuts) await this.#deleteCut();
  }

  /** Writes bytes again, into blobs. Returns false, and changes nothing, if some are unreadable. */
  async moveToBlobs(ranges: readonly FileRange[]): Promise<boolean> {
    // A read that looks only at blocks may run beside the transaction that raises the format.
    assert(this.hasBlobs, () => 'The volume has no tables for blobs');
    const batch = new MetadataBatch();
    for (const range of ranges) {
      const data = await this.read(range);
      if (data === null) return false;
      batch.move({ ...range, data });
    }
    await this.commit(batch, []);
    return true;
  }

  /** Raises the volume to the format with blobs, which all members must know. */
  async addBlobs(): Promise<void> {
    if (!this.hasBlobs) await this.#commitWithBlobs([], { pieces: [], extents: [] });
  }

  /** Notes the deaths of blobs in the last transaction. */
  noteDeaths(): Promise<void> {
    return this.#commitWithBlobs([], { pieces: [], extents: [] });
  }

  async list({ ino, after }: Extract<Question, { kind: 'list' }>): Promise<Answers['list']> {
    const from = [BigInt(ino), bytesOfName(after)];
    const [fitting] = this.#hasXattrs ? await this.#group.select(FITTING_ENTRIES, ...from) : [];
    const limit = fitting === undefined ? ENTRIES_MAX : Number(fitting['count']);
    const sql = `SELECT name, inode.*, ${xattrsColumn(this.#format)}
      FROM entry CROSS JOIN inode USING (ino) WHERE parent = ? AND name > ? ORDER BY name LIMIT ?`;
    const rows = await this.#group.select(sql, ...from, BigInt(limit));
    const entries = rows.map((row) => ({
      name: nameOfBytes(row['name']),
      inode: inodeOf(row),
      xattrs: xattrsOf(row),
    }));
    return { entries, hasMore: rows.length === limit };
  }

  /** Returns the extent that has a byte of a file, or null. */
  async extentAt({ ino, position }: Omit<FileRange, 'length'>): Promise<Extent | null> {
    if (!this.hasBlobs) return null;
    const [row] = await this.#group.select(EXTENTS, ...[ino, position, position + 1].map(BigInt));
    return row === undefined ? null : extentOf(row);
  }

  /** Returns where the next data or hole begins. A page with any data counts as data. */
  async seek({ ino, position, finds }: Extract<Question, { kind: 'seek' }>): Promise<number> {
    const end = Number.MAX_SAFE_INTEGER;
    for (let reached = position; ;) {
      const { hasBlobs } = this;
      const ranges = hasBlobs ? `${EXTENT_RANGES} UNION ALL ${BLOCK_RANGES}` : BLOCK_RANGES;
      const rows = await this.#group.select(
        `${ranges} ORDER BY start LIMIT ${RANGES_MAX}`,
        ...[ino, reached, end].map(BigInt),
        blockAt(ino, reached),
        blockAt(ino + 1, 0) - 1n,
      );
      // As in `read`, the first blocks may have moved meanwhile.
      if (hasBlobs !== this.hasBlobs) continue;
      for (const row of rows) {
        const start = Math.floor(Number(row['start']) / PAGE_BYTES) * PAGE_BYTES;
        if (finds === 'data') return Math.max(start, position);
        if (start > reached) return reached;
        reached = Math.max(reached, Math.ceil(Number(row['stop']) / PAGE_BYTES) * PAGE_BYTES);
      }
      if (rows.length < RANGES_MAX) return finds === 'data' ? end : reached;
    }
  }

  /** Returns null if a blob is unreadable. */
  async read({ ino, position, length }: FileRange): Promise<Uint8Array | null> {
    const end = position + length;
    const { hasBlobs } = this;
    // One statement reads both, because `moveToBlobs` may commit at any time.
    const rows = await this.#group.select(
      hasBlobs ? `${EXTENTS} UNION ALL ${BLOCKS}` : BLOCKS,
      ...[ino, position, end].map(BigInt),
      blockAt(ino, position),
      blockAt(ino, end - 1),
    );
    // The first blocks may have moved while that statement waited.
    if (hasBlobs !== this.hasBlobs) return await this.read({ ino, position, length });
    const bytes = new Uint8Array(length);
    for (const row of rows.filter(({ id }) => id === null)) {
      const start = Number(row['start']) - position;
      const data = (row['sum'] as Uint8Array).subarray(Math.max(0, -start), length - start);
      bytes.set(data, Math.max(0, start));
    }
    for (const { start, stop, ref, offset } of rows.filter(({ id }) => id !== null).map(extentOf)) {
      const read = must(this.#readBlob, () => 'The table has no blobs to read');
      const first = Math.max(start, position);
      const into = bytes.subarray(first - position, stop - position);
      if (await read(ref, offset + first - start, into)) continue;
      // While this read has waited, the bytes may have moved, and their old blob may be gone.
      const present = await this.extentAt({ ino, position: first });
      return present?.ref.id === ref.id ? null : await this.read({ ino, position, length });
    }
    return bytes;
  }

  get #hasXattrs(): boolean {
    return this.#format > PLAIN_METADATA_FORMAT;
  }

  async #readFormat(): Promise<void> {
    const sql = `SELECT format, EXISTS (${HAS_BLOBS}) AS hasBlobs FROM volume`;
    const volume = must((await this.#group.select(sql))[0], () => 'The volume has no format');
    this.#format = Number(volume['format']);
    this.#hasBlobs = volume['hasBlobs'] === 1;
  }

  /** Returns null if the batch concerns no blob. */
  #planFor(batch: MetadataBatch): BlobPlan | null {
    if (this.#blobs === null) return null;
    const plan = this.#blobs.writer.plan(batch.contentSteps);
    const matters = this.hasBlobs ? plan.extents.length > 0 : plan.pieces.length > 0;
    return matters ? plan : null;
  }

  async #commitWithBlobs(
    statements: readonly Change[],
    { pieces, extents }: Omit<BlobPlan, 'inBlobs'>,
  ): Promise<void> {
    const { writtenIndex } = this.#group;
    const blobs = pieces.map(({ ref, ino }) => ({ ...ref, ino }));
    const changes = this.hasBlobs ? [] : [...ADD_BLOBS];
    if (this.untidy.hasDead) changes.push(noteDeaths(writtenIndex));
    if (blobs.length > 0) changes.push(storeBlobs(blobs, writtenIndex));
    changes.push(...statements, changeExtents(extents), UNTIDY_BLOBS);
    this.untidy = untidyIn(await this.#group.change(changes, pieces));
    this.#format = Math.max(this.#format, BLOB_METADATA_FORMAT);
    this.#hasBlobs = true;
  }

  async #deleteCut(): Promise<void> {
    while ((await this.#group.change(DELETE_CUT)).length > 0);
  }
}

function untidyIn([row]: readonly Row[]): MetadataTable['untidy'] {
  return { hasDead: Boolean(row?.['hasDead']), hasSparse: Boolean(row?.['hasSparse']) };
}
