import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { below, Sfc32 } from '../../base/pure/prng.ts';
import { makeBlobNodes } from '../../database/blobs/nodes.suite.ts';
import type { MetadataChange } from '../core/protocol.ts';
import { BlobWriter } from './blob-writer.ts';
import { MetadataBatch } from './metadata-batch.ts';
import { METADATA_TABLES } from './metadata-schema.ts';
import { MetadataTable } from './metadata-table.ts';

const KIB = 1024;

/** A folder on one node, which deletes each blob as soon as it is dead. */
function makeFolder() {
  const { blobs } = makeBlobNodes().a;
  const db = new DatabaseSync(':memory:');
  const rows = (sql: string) =>
    db
      .prepare(sql)
      .all()
      .map((row) => Object.values(row).join());
  for (const [sql] of METADATA_TABLES) db.exec(sql);
  db.exec("INSERT INTO volume VALUES (1, 'id', NULL)");
  const table = new MetadataTable(
    {
      writtenIndex: 7,
      select: (sql, ...values) => Promise.resolve(db.prepare(sql).all(...values)),
      change: async (changes, pieces) => {
        for (const piece of pieces ?? []) await blobs.put(piece);
        const results = changes.map(([sql, ...values]) => db.prepare(sql).all(...values));
        for (const id of pieces ? rows('SELECT id FROM blob WHERE live = 0') : [])
          if (blobs.files.confirmedLength(id) > 0) blobs.files.remove(id);
        return results.at(-1) ?? [];
      },
    },
    {
      writer: new BlobWriter('0123456789abcdef', () => true),
      read: (ref, from, into) => blobs.read(ref, from, into).then(() => true),
    },
  );
  const commit = (changes: readonly MetadataChange[], isSynced = false) => {
    const batch = new MetadataBatch();
    for (const change of changes) batch.add(change);
    if (isSynced) batch.onCallWaiting();
    return table.commit(batch, []);
  };
  return { table, rows, commit };
}

function write(position: number, length: number): MetadataChange {
  return { kind: 'write', ino: 2, position, data: Buffer.alloc(length, 'content') };
}

test('FolderTable reads what was written, through blobs, blocks and cuts', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const random = new Sfc32(seed);
    const pick = (...values: number[]) => values[below(random, values.length)] as number;
    const { table, rows, commit } = makeFolder();
    const model = Buffer.alloc(1024 * KIB);
    let end = 0;
    const nextChange = (): MetadataChange => {
      const position = pick(0, end, end, below(random, 600 * KIB), 16_320 * below(random, 30));
      if (below(random, 6) === 0 || position > 700 * KIB) {
        end = pick(0, position >> 1);
        model.fill(0, end);
        return { kind: 'cut', ino: 2, size: end, oldSize: pick(model.length, 30_000_000) };
      }
      const length = pick(1, 4096, 16_320, 64 * KIB, 128 * KIB, 200_001);
      const data = Buffer.alloc(length, `${random.uint32()}.`);
      end = position + data.copy(model, position);
      return { kind: 'write', ino: 2, position, data };
    };
    for (let step = 0; step < 60; step++) {
      await commit(Array.from({ length: pick(1, 1, 4) }, nextChange));
      const range = { ino: 2, position: below(random, 700 * KIB), length: pick(1, 90_000) };
      if (table.hasBlobs && step % 7 === 0) await table.moveToBlobs([range]);
      for (const { position, length } of [range, { position: 0, length: model.length }]) {
        const read = (await table.read({ ino: 2, position, length })) as Uint8Array;
        assert.ok(model.subarray(position, position + length).equals(read), `${seed}, ${step}`);
      }
    }
    const extents = 'SELECT total(stop - start) FROM extent WHERE blob = id';
    assert.deepEqual(rows(`SELECT id FROM blob WHERE live <> (${extents})`), []);
  }
});

test('FolderTable stores the rows of format 3', async () => {
  const { table, rows, commit } = makeFolder();
  await commit([write(0, 200_000)]);
  await commit([write(10, 5)]);
  const id = '0123456789abcdef-0000000000';
  assert.deepEqual(rows('SELECT format FROM volume'), ['3']);
  assert.deepEqual(rows('SELECT * FROM extent'), [`2,0,10,${id},0`, `2,15,200000,${id},15`]);
  assert.deepEqual(rows('SELECT * FROM blob'), [`${id},200000,414599514,199995,7,,2`]);
  await commit([{ kind: 'cut', ino: 2, size: 0, oldSize: 200_000 }]);
  await table.noteDeaths();
  assert.deepEqual(rows('SELECT live, died FROM blob'), ['0,7']);
});

test('FolderTable gives a slow upload one blob and one extent', async () => {
  const { rows, commit } = makeFolder();
  for (let at = 0; at < 100; at++) await commit([write(at * 4 * KIB, 4 * KIB)], at % 2 === 0);
  assert.deepEqual(rows('SELECT start, stop FROM extent'), [`${124 * KIB},${400 * KIB}`]);
});

test('FolderTable begins another blob after 16 MiB', async () => {
  const { rows, commit } = makeFolder();
  const mebibytes = Array.from({ length: 18 }, (_, at) => write(at * KIB * KIB, KIB * KIB));
  await commit(mebibytes.slice(0, 15));
  await commit(mebibytes.slice(15));
  assert.deepEqual(rows('SELECT start >> 20, stop >> 20, offset FROM extent'), [
    '0,16,0',
    '16,18,0',
  ]);
});

test('FolderTable makes no blob for synced appends', async () => {
  const log = makeFolder();
  for (let at = 0; at < 100; at++) await log.commit([write(at * 4 * KIB, 4 * KIB)], true);
  assert.deepEqual(log.rows('SELECT format FROM volume'), ['1']);
});
