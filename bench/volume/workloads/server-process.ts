// node server-process.ts PORT
// A server that does little else than commit rows to SQLite, in its working directory.

import fs from 'node:fs';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';

const log = fs.openSync('access.log', 'a');
const first = openNotes('server-1.db');
const second = openNotes('server-2.db');
let turns = 0;

createServer(({ url }, response) => {
  if (url === '/count') return void response.end(String(first.count() + second.count()));
  if (url === '/log') fs.writeSync(log, 'POST /log 200\n');
  if (url === '/alternate' && turns++ % 2 === 1) second.add();
  else first.add();
  response.end('ok');
}).listen(Number(process.argv[2]), '127.0.0.1');

function openNotes(path: string): { add: () => unknown; count: () => number } {
  const db = new DatabaseSync(path);
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
    CREATE TABLE notes (id TEXT PRIMARY KEY, text)`);
  const insert = db.prepare(
    "INSERT INTO notes VALUES (hex(randomblob(8)), 'A note of a few words')",
  );
  return {
    add: () => insert.run(),
    count: () => Number(db.prepare('SELECT count(*) AS n FROM notes').get()?.['n']),
  };
}
