// The application of the acceptance test. Each entry is a row in a WAL database, and a large file.
//
//   node application.mjs FOLDER [ENTRY]   adds an entry, and prints all entries
//   node application.mjs FOLDER --serve   does the same for each request to port 3000

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';

const FILE_BYTES = 1_200_000;

const [folder, argument = ''] = process.argv.slice(2);
const database = new DatabaseSync(`${folder}/app.db`);
database.exec('PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS entry (name UNIQUE)');

if (argument === '--serve')
  createServer(({ url }, response) => response.end(handle(url.slice(1)))).listen(3000, '127.0.0.1');
else process.stdout.write(`${handle(argument)}\n`);

/** @param {string} added */
function handle(added) {
  if (added !== '') {
    fs.writeFileSync(`${folder}/${added}`, Buffer.alloc(FILE_BYTES, added), { flush: true });
    database.prepare('INSERT OR IGNORE INTO entry VALUES (?)').run(added);
  }
  const rows = database.prepare('SELECT name FROM entry ORDER BY rowid').all();
  const names = rows.map(({ name }) => String(name));
  for (const name of names)
    assert(fs.readFileSync(`${folder}/${name}`).equals(Buffer.alloc(FILE_BYTES, name)), name);
  return names.join(' ');
}
