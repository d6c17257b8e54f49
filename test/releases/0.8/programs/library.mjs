// Migrations in Flyway's order, and an unknown read level.

import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';

import { open } from 'quorlite';

mkdirSync('migrations');
writeFileSync('migrations/V1__create.sql', 'CREATE TABLE step (name TEXT);');
for (const name of ['R__view', 'V10__last', 'V1.1__first', 'V2__second'])
  writeFileSync(`migrations/${name}.sql`, `INSERT INTO step VALUES ('${name}');`);

const db = await open({ directory: 'data', timeoutMs: 60_000 });
await db.migrate('migrations');
assert.deepEqual(await db.migrate('migrations'), []);
const steps = await db.query('SELECT name FROM step ORDER BY rowid', [], { level: 'unknown' });
assert.deepEqual(
  steps.map(({ name }) => name),
  ['V1.1__first', 'V2__second', 'V10__last', 'R__view'],
);
await db.close();
