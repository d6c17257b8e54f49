// node server-process.ts PORT
// A server that does little else than commit rows to SQLite, in its working directory. A POST adds
// a row to the next database of its path, and a GET returns the number of rows in each of them.

import fs from 'node:fs';
import { createServer } from 'node:http';
import { DatabaseSync } from 'node:sqlite';

interface Notes {
  readonly add: () => unknown;
  readonly count: () => number;
}

/** A path's databases, and how many rows they have got. */
interface NotesRoute {
  readonly databases: readonly Notes[];
  turns: number;
}

const WAL = 'PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL';
const JOURNAL = 'PRAGMA journal_mode = DELETE; PRAGMA synchronous = FULL';
const TABLE = 'CREATE TABLE notes (id TEXT PRIMARY KEY, text)';
const INSERT = "INSERT INTO notes VALUES (hex(randomblob(8)), 'A note of a few words')";

/** A path's databases are made at its first request, so that a run has only those of its rows. */
const DATABASES: Readonly<Record<string, () => Notes[]>> = {
  '/': () => [keptOpen('server.db')],
  '/log': () => [keptOpen('logged.db')],
  '/two': () => [1, 2].map((number) => keptOpen(`two-${number}.db`)),
  '/three': () => [1, 2, 3].map((number) => keptOpen(`three-${number}.db`)),
  '/connect': () => [openedEachTime('connect.db', WAL)],
  '/connect-journal': () => [openedEachTime('connect-journal.db', JOURNAL)],
};

const log = fs.openSync('access.log', 'a');
const routes = new Map<string, NotesRoute>();

createServer(({ method, url = '' }, response) => {
  const route = routeOf(url);
  const { databases } = route;
  if (method === 'GET') return void response.end(JSON.stringify(databases.map((db) => db.count())));
  if (url === '/log') fs.writeSync(log, 'POST /log 200\n');
  databases[route.turns++ % databases.length]?.add();
  response.end('ok');
}).listen(Number(process.argv[2]), '127.0.0.1');

function routeOf(path: string): NotesRoute {
  const known = routes.get(path);
  if (known !== undefined) return known;
  const make = DATABASES[path];
  if (make === undefined) throw new Error(`There is no path ${path}`);
  const route = { databases: make(), turns: 0 };
  routes.set(path, route);
  return route;
}

function keptOpen(path: string): Notes {
  const db = new DatabaseSync(path);
  db.exec(`${WAL}; ${TABLE}`);
  const insert = db.prepare(INSERT);
  return { add: () => insert.run(), count: () => countOf(db) };
}

/** No other connection is open, so with a WAL each close makes a checkpoint and deletes the WAL. */
function openedEachTime(path: string, settings: string): Notes {
  const connected = <T>(work: (db: DatabaseSync) => T): T => {
    using db = new DatabaseSync(path);
    db.exec(settings);
    return work(db);
  };
  connected((db) => db.exec(TABLE));
  return { add: () => connected((db) => db.exec(INSERT)), count: () => connected(countOf) };
}

function countOf(db: DatabaseSync): number {
  return Number(db.prepare('SELECT count(*) AS n FROM notes').get()?.['n']);
}
