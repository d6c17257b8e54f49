// The frames here come from real SQLite.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { PageSet } from '../../src/volume/core/page-set.ts';
import type { ByteRange } from '../../src/volume/core/ports.ts';
import { PAGE_BYTES } from '../../src/volume/core/protocol.ts';
import { WAL } from '../../src/volume/core/sqlite-format.ts';
import { WalIndex } from '../../src/volume/core/wal-index.ts';
import { EMPTY_FOLDER, inodeAt } from './folder.ts';
import { Recording } from './recording.ts';
import { insertOf, TABLE } from './sqlite-program.ts';

const FRAME_BYTES = WAL.frameHeaderBytes + PAGE_BYTES;
const ROWS = 100;

/** Returns the index of a WAL whose large transaction lacks only its last frame. */
function beforeCommit() {
  const recording = new Recording(EMPTY_FOLDER, null);
  const bytes = recording.withSqlite((open) => {
    const connection = open('a.db');
    connection.exec(`PRAGMA page_size = 4096; PRAGMA locking_mode = EXCLUSIVE; ${TABLE};
      PRAGMA journal_mode = WAL; ${insertOf({ rows: ROWS, bytes: 3000 })}`);
    const content = inodeAt(recording.folder, 'a.db-wal').content.read();
    connection.close();
    return content;
  });
  const wal = { bytes, size: bytes.length - FRAME_BYTES, reads: 0 };
  const read = ({ position, length }: ByteRange): Uint8Array => {
    wal.reads++;
    return bytes.slice(position, position + length);
  };
  const index = WalIndex.of({ size: () => wal.size, read, view: read });
  assert.ok(index !== null);
  const changed = new PageSet();
  index.onChanged(WAL.headerBytes, changed);
  const commit = (): boolean => {
    wal.size = bytes.length;
    return index.onWritten({ position: wal.size - FRAME_BYTES, length: FRAME_BYTES }, changed);
  };
  return { wal, index, changed, commit };
}

test('headers that are written again without a change cost a few reads each', () => {
  const { wal, index, changed, commit } = beforeCommit();
  wal.reads = 0;
  for (let position = WAL.headerBytes; position < wal.size; position += FRAME_BYTES)
    index.onWritten({ position, length: WAL.frameHeaderBytes }, changed);
  assert.ok(wal.reads < 6 * ROWS, `${wal.reads} reads`);
  assert.ok(commit());
  assert.ok(changed.size > ROWS);
});

test('a page that is overwritten with other bytes keeps the later commit from counting', () => {
  const { wal, index, changed, commit } = beforeCommit();
  const position = WAL.headerBytes + 5 * FRAME_BYTES + WAL.frameHeaderBytes;
  wal.bytes.fill(7, position, position + PAGE_BYTES);
  index.onWritten({ position, length: PAGE_BYTES }, changed);
  assert.deepEqual([commit(), changed.size], [false, 0]);
});
