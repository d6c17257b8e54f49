import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { ByteReader, fromHex, toHex } from '../../base/pure/bytes.ts';
import { encodeHeader, readHeader } from '../../database/state/header.ts';
import { MetadataBatch } from './metadata-batch.ts';
import { inodeOf, METADATA_TABLES, xattrsOf } from './metadata-schema.ts';

test('FolderBatch stores the rows of format 1', () => {
  const database = { token: 'ab0', header: fromHex('02020000000700000007') };
  const times = { atimeNs: -1n, mtimeNs: 2n, ctimeNs: 3n };
  const inode = {
    ino: 2,
    mode: 0o100_644,
    uid: 4,
    gid: 5,
    links: 1,
    size: 6,
    device: 7,
    ...times,
    target: '\u00fe',
    database,
  };
  const batch = new MetadataBatch();
  batch.add({ kind: 'inode', inode });
  batch.add({ kind: 'link', parent: 1, name: 'a\u00ff', ino: 2 });
  batch.add({ kind: 'write', ino: 2, position: 16_322, data: fromHex('ff00fe01') });
  batch.add({ kind: 'write', ino: 2, position: 16_320, data: fromHex('80') });
  batch.add({ kind: 'cut', ino: 2, size: 16_325, oldSize: 20_000_000 });
  batch.add({ kind: 'release', token: 'cd1' });
  using db = new DatabaseSync(':memory:');
  for (const [sql, ...values] of [...METADATA_TABLES, ...batch.statements()])
    db.prepare(sql).run(...values);
  const rowOf = (table: string) => db.prepare(`SELECT * FROM ${table}`).get() ?? {};
  const textOf = (table: string) =>
    Object.values(rowOf(table))
      .map((value) => (value instanceof Uint8Array ? toHex(value) : value))
      .join();
  assert.deepEqual(['inode', 'entry', 'block', 'cut', 'token'].map(textOf), [
    '2,33188,4,5,1,6,7,-1,2,3,fe,ab0,02020000000700000007',
    '1,61ff,2',
    '33554433,8000ff00fe',
    '33554434,33555657',
    'cd1,1,',
  ]);
  assert.deepEqual(inodeOf(rowOf('inode')), inode);
});

test("the header of a volume's database has the flag 4", () => {
  const header = readHeader(new ByteReader(fromHex('0100040000000009')));
  assert.equal(header.isOfVolume, true);
  assert.equal(toHex(encodeHeader(header)), '0100040000000009');
});

test('FolderBatch raises a volume to format 2 with its first extended attribute', () => {
  const xattrs = new Map([
    ['user.\u00ff', fromHex('00fe')],
    ['user.a', fromHex('')],
  ]);
  const batch = new MetadataBatch();
  batch.add({ kind: 'xattrs', ino: 2, xattrs });
  batch.add({ kind: 'xattrs', ino: 3, xattrs });
  batch.add({ kind: 'xattrs', ino: 3, xattrs: new Map() });
  using db = new DatabaseSync(':memory:');
  for (const [sql] of METADATA_TABLES) db.exec(sql);
  db.exec("INSERT INTO volume VALUES (1, 'id', NULL)");
  for (const [sql, ...values] of batch.statements()) db.prepare(sql).run(...values);
  const stored = fromHex('06757365722eff0200fe06757365722e6100');
  const rows = db.prepare('SELECT format, xattr.* FROM volume, xattr').all();
  assert.deepEqual(rows.map(Object.values), [[2, 2, stored]]);
  assert.deepEqual(xattrsOf({ xattrs: stored }), xattrs);
});
