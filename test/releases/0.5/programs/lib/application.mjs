// POST /NAME stores the body as a file, and its name in two databases. GET / lists what is stored.

import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';
import { buffer } from 'node:stream/consumers';

mkdirSync('data/uploads', { recursive: true });
const databases = ['wal', 'delete'].map((mode) => {
  const db = new DatabaseSync(`data/${mode}.db`, { timeout: 60_000 });
  db.exec(`PRAGMA journal_mode = ${mode}; CREATE TABLE IF NOT EXISTS item (name UNIQUE)`);
  return db;
});

const hashOf = (name) =>
  createHash('sha256')
    .update(readFileSync(`data/uploads/${name}`))
    .digest('hex');
const itemsOf = (db) =>
  db
    .prepare('SELECT name FROM item ORDER BY rowid')
    .all()
    .map(({ name }) => [name, hashOf(name)]);

const [host, port] = process.argv[2].split(':');
createServer(async (request, response) => {
  if (request.method === 'GET') return response.end(JSON.stringify(databases.map(itemsOf)));
  const body = await buffer(request).catch(() => null);
  if (body === null) return response.destroy();
  const name = request.url.slice(1);
  writeFileSync('data/unfinished', body);
  renameSync('data/unfinished', `data/uploads/${name}`);
  for (const db of databases) db.prepare('INSERT OR IGNORE INTO item VALUES (?)').run(name);
  return response.end();
}).listen({ host, port: Number(port) });
