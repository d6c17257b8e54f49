/** Makes a copy of a metadata database whole: it gets the bytes of its extents as blocks. */

import { QuorliteError } from '../../base/pure/errors.ts';
import {
  checkInlinedBytes,
  inlinedBytesOf,
  type InlineParts,
  notInlined,
} from '../../cluster/local/whole-copies.ts';
import type { PageFile } from '../../database/history/page-file.ts';
import { PAGE_BYTES } from '../../sqlite/pages/base-file.ts';
import { BlockStatements } from '../tables/block-statements.ts';
import { contentsOf } from '../tables/extent-contents.ts';
import { DROP_BLOBS } from '../tables/extents.ts';
import {
  ADD_XATTRS,
  blockAt,
  METADATA_FORMAT,
  PLAIN_METADATA_FORMAT,
} from '../tables/metadata-schema.ts';
import { DROP_REDO } from '../tables/redo.ts';
import { ALL_EXTENTS, type FileExtent } from './metadata-files.ts';
import { MetadataSql } from './metadata-sql.ts';

const NEXT_EXTENTS = `${ALL_EXTENTS} WHERE (extent.ino, start) > (?, ?)
  ORDER BY extent.ino, start LIMIT 1000`;

/** One step of deleting the blocks that are cut off. They would hide or spoil new ones. */
const DELETE_CUT = `DELETE FROM block WHERE id IN
  (SELECT id FROM cut CROSS JOIN block ON id BETWEEN low AND high LIMIT 64)`;

const CHANGES = 'SELECT CAST(changes() AS TEXT)';

/** @throws {QuorliteError} `too-large`, and what `blobs` throws. Both name the remedy */
export async function inlineExtents(pages: PageFile, parts: InlineParts): Promise<void> {
  using sql = new MetadataSql(pages);
  const { run } = sql;
  if (Number(run('SELECT CAST(format AS TEXT) FROM volume')) > METADATA_FORMAT)
    throw new QuorliteError('wrong-version', 'a newer release has written the volume');
  await inlinedBytesOf(pages, parts.pace);
  do {
    if (parts.pace.isDue) await parts.pace.pause();
    run(DELETE_CUT);
  } while (run(CHANGES) !== '0');
  run('DELETE FROM cut');
  await writeBlocks(sql, parts).catch((cause: unknown) => {
    throw cause instanceof QuorliteError ? notInlined(cause.code, cause.message) : cause;
  });
  for (const change of [...DROP_BLOBS, DROP_REDO]) run(...change);
  run(`UPDATE volume SET format = ${PLAIN_METADATA_FORMAT}`);
  if (run("SELECT 'some' FROM xattr") === null) run('DROP TABLE xattr');
  else for (const change of ADD_XATTRS) run(...change);
  checkInlinedBytes(pages.pageCount * PAGE_BYTES);
}

async function writeBlocks(sql: MetadataSql, { blobs, pace }: InlineParts): Promise<void> {
  const statements = new BlockStatements();
  let after = [0n, 0n];
  for (;;) {
    const rows = [...sql.rows(NEXT_EXTENTS, ...after)];
    if (rows.length === 0) return;
    for (const row of rows) {
      const extent = JSON.parse(row) as FileExtent;
      const { ino } = extent;
      if (blockAt(ino, extent.stop - 1) >= blockAt(ino + 1, 0))
        throw new QuorliteError('too-large', 'a file is too long for a database');
      for await (const { start, bytes } of contentsOf(extent, blobs)) {
        sql.run('BEGIN');
        for (const change of statements.write({ ino, start, pieces: [bytes] })) sql.run(...change);
        sql.run('COMMIT');
        if (pace.isDue) await pace.pause();
      }
      after = [BigInt(ino), BigInt(extent.start)];
    }
  }
}
