// Hashes, the place of an error, double quotes, the count of copies, and `keepOpen`.

import assert from 'node:assert/strict';

import { open } from 'quorlite';
import { toLibsql } from 'quorlite/libsql';

import { eventually } from './lib/common.mjs';

const db = await open({ directory: 'data', timeoutMs: 60_000 });
await db.execute('CREATE TABLE city (name TEXT); CREATE INDEX by_hash ON city (crypto_md5(name))');
await db.execute`INSERT INTO city VALUES (${'abc'})`;
assert.deepEqual(
  await db.get`SELECT encode(md5(name), 'hex') AS md5, length(sha256(name)) AS bytes,
    encode(decode('616263', 'hex'), 'base64') AS base64 FROM city`,
  { md5: '900150983cd24fb0d6963f7d28e17f72', bytes: 32, base64: 'YWJj' },
);
await assert.rejects(db.query`SELECT nmae FROM city`, { place: { offset: 7, line: 1, column: 8 } });

await db.databases.create('strict', { doubleQuotedStrings: false });
assert.deepEqual(await db.get`SELECT "word" AS text`, { text: 'word' });
await assert.rejects(db.database('strict').get`SELECT "word" AS text`, /no such column/);

await eventually(async () =>
  assert.partialDeepStrictEqual(await db.cluster.redundancy(), {
    state: 'healthy',
    groups: [{ databases: ['main', 'strict'], databaseCount: 2, tolerates: 0 }],
  }),
);

await toLibsql(db, { keepOpen: true }).close();
assert.deepEqual(await db.get`SELECT name FROM city`, { name: 'abc' });
await db.close();
