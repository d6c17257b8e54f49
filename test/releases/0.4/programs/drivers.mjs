// quorlite/better-sqlite3 and quorlite/node-sqlite, in a program that starts its own node.

import assert from 'node:assert/strict';
import { DatabaseSync as PlainDatabase } from 'node:sqlite';

import { address } from './lib/common.mjs';

process.env.QUORLITE_DATA = 'data';
process.env.QUORLITE_PEER = address(0);
const { default: Database } = await import('quorlite/better-sqlite3');
const { DatabaseSync } = await import('quorlite/node-sqlite');

const db = new Database('shop.db', { timeout: 60_000 });
db.exec('CREATE TABLE item (id INTEGER PRIMARY KEY, name TEXT UNIQUE)');
db.function('shout', (text) => text.toUpperCase());
const insert = db.prepare('INSERT INTO item (name) VALUES (shout(@name))');
assert.deepEqual(insert.run({ name: 'tea' }), { changes: 1, lastInsertRowid: 1 });
const insertAll = db.transaction((names) => names.map((name) => insert.run({ name })));
assert.throws(() => insertAll(['milk', 'tea']), { code: 'SQLITE_CONSTRAINT_UNIQUE' });

const other = new DatabaseSync('shop.db', { timeout: 60_000 });
other.prepare('INSERT INTO item (name) VALUES (?)').run('coffee');
other.close();
assert.deepEqual(db.prepare('SELECT name FROM item ORDER BY id').pluck().all(), ['TEA', 'coffee']);

await db.backup('backup.db');
db.close();
assert.equal(new PlainDatabase('backup.db').prepare('SELECT * FROM item').all().length, 2);
