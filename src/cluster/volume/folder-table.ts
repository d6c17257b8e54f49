import { must } from '../../base/pure/assert.ts';
import {
  type Answers,
  PIECE_BYTES,
  type Question,
  ROOT,
  type VolumeStart,
} from '../../volume/core/protocol.ts';
import type { Change } from '../catalog/ask.ts';
import { DELETED_BLOCKS_MAX, type FolderBatch } from './folder-batch.ts';
import {
  BLOCK_BITS,
  BLOCK_BYTES,
  blockAt,
  bytesOfName,
  inodeOf,
  nameOfBytes,
  PLAIN_FOLDER_FORMAT,
  xattrsColumn,
  xattrsOf,
} from './folder-schema.ts';
import type { VolumeGroup } from './group.ts';

/** The most entries in one answer. */
const ENTRIES_MAX = 2000;

const BLOCKS_OF_INODE = `ino << ${BLOCK_BITS}, ((ino + 1) << ${BLOCK_BITS}) - 1`;

/** Marks what the previous term has left: deleted files that were open, and unfinished copies. */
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

/** Reads and changes the names, attributes and bytes of a volume. */
export class FolderTable {
  readonly #group: Pick<VolumeGroup, 'change' | 'select'>;
  /** The format at the start of the term. The core has all later attributes in memory. */
  #format = PLAIN_FOLDER_FORMAT;

  constructor(group: Pick<VolumeGroup, 'change' | 'select'>) {
    this.#group = group;
  }

  /** Reads what a volume holds, outside any term. */
  static async readUsage(select: VolumeGroup['select']): Promise<VolumeStart['usage']> {
    const table = new FolderTable({
      select,
      change: () => Promise.reject(new Error('Only a term may write')),
    });
    await table.#readFormat();
    return (await table.summary()).usage;
  }

  /** Deletes what no name leads to. Call it before any change of a term. */
  async clean(): Promise<void> {
    await this.#readFormat();
    const xattrs = this.#hasXattrs ? [LEFTOVER_XATTRS] : [];
    const left = await this.#group.change([...xattrs, ...LEFTOVERS, ...DELETE_CUT]);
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
  async commit(batch: FolderBatch, positions: readonly Change[]): Promise<void> {
    await this.#group.change([...batch.statements(), ...positions]);
    if (batch.hasCuts) await this.#deleteCut();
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

  async read({ ino, position, length }: Extract<Question, { kind: 'bytes' }>): Promise<Uint8Array> {
    const sql = 'SELECT id - ?1 AS step, data FROM block WHERE id BETWEEN ?1 AND ?2';
    const range = [blockAt(ino, position), blockAt(ino, position + length - 1)];
    const bytes = new Uint8Array(length);
    for (const { step, data } of await this.#group.select(sql, ...range)) {
      const start = Number(step) * BLOCK_BYTES - (position % BLOCK_BYTES);
      bytes.set(
        (data as Uint8Array).subarray(Math.max(0, -start), length - start),
        Math.max(0, start),
      );
    }
    return bytes;
  }

  get #hasXattrs(): boolean {
    return this.#format > PLAIN_FOLDER_FORMAT;
  }

  async #readFormat(): Promise<void> {
    const [volume] = await this.#group.select('SELECT format FROM volume');
    this.#format = Number(must(volume, () => 'The volume has no format')['format']);
  }

  async #deleteCut(): Promise<void> {
    while ((await this.#group.change(DELETE_CUT)).length > 0);
  }
}
