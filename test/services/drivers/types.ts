// It must compile: programs typed for the originals can swap their import.

import type * as NodeSqlite from 'node:sqlite';

import type Original from 'better-sqlite3';

import Database, {
  type Database as Connection,
  type RunResult,
  SqliteError,
  type Statement,
} from '../../../dist/sdk/better-sqlite3/index.js';
import sqlite, {
  backup,
  constants,
  DatabaseSync,
  type SQLInputValue,
  StatementSync,
} from '../../../dist/sdk/node-sqlite/index.js';

declare const original: Original.Database;
declare const options: Original.Options;

const db: Database.Database = new Database('file.db', options);
const called: Connection = Database();
const forLibraries: Original.Database = db;
const constructor: typeof Original = Database;
const fromLibraries: Original.Statement = db.prepare('SELECT 1');
const ofOriginal: Database.Statement = db.prepare('SELECT 1');
const ofTheirs: Database.RunResult = original.prepare('SELECT 1').run();
const named: Statement<{ id: number }, { name: string }> = db.prepare<
  { id: number },
  { name: string }
>('SELECT name FROM t WHERE id = :id');
const name: string | undefined = named.get({ id: 1 })?.name;
const result: RunResult = db.prepare<[number, string]>('').run(1, 'a');
const length: number = db.transaction((text: string) => text.length).immediate('a');
db.function('add', (a, b) => a + b).aggregate('total', { start: 0, step: (a, b) => a + b });
db.aggregate('list', { start: (): string[] => [], step: (list, next) => void list.push(next) });
const codeOf = (error: unknown): string | null =>
  error instanceof SqliteError || error instanceof Database.SqliteError ? error.code : null;
class Shop extends Database {}
// @ts-expect-error -- the parameters are checked
named.get({ id: 'one' });

declare const nodeOptions: NodeSqlite.DatabaseSyncOptions;

const node: DatabaseSync = new sqlite.DatabaseSync('file.db', nodeOptions);
const nodeConstructor: typeof NodeSqlite.DatabaseSync = DatabaseSync;
const statement: NodeSqlite.StatementSync = node.prepare('SELECT ?');
const values: SQLInputValue[] = [1, 2n, null, Buffer.of()];
const rows = node.prepare('').all({ a: 1 }, ...values);
const pages: Promise<number> = backup(node, 'copy.db', { rate: 1 });
const codes: typeof NodeSqlite.constants = constants;
const sourceOf = (one: unknown): string => (one instanceof StatementSync ? one.sourceSQL : '');
class Library extends DatabaseSync {}
node.aggregate('total', { start: 0, step: (total, next) => Number(total) + Number(next) });

void [called, forLibraries, constructor, fromLibraries, ofOriginal, ofTheirs, name, result, length];
void [codeOf, Shop, nodeConstructor, statement, rows, pages, codes, sourceOf, Library];
