// What the manual promises when sidecars run the application, as a model. It knows only the
// application's transactions, its tables and the saved conflicts.
//
// Each transaction adds its number to the table `journal`, and follows the last one that its file
// had. So the transactions form a tree, and a file names a *line* through it. One line is kept.

import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';

import { messageOf } from '../../src/base/pure/errors.ts';
import { CONFLICTS } from '../../src/programs/sidecar/file/layout.ts';
import { contentOf, rowsOf } from '../../test/sidecar/content.ts';
import { savedBy, tokensOf } from './ledger.ts';
import type { Site } from './site.ts';

/** An acknowledged transaction. */
interface Transaction {
  /** The numbers of the transactions before it, and its own. */
  readonly line: readonly number[];
  readonly site: Site;
  readonly sql: string;
  /** The key that SQLite has generated in `auto`, or 0. */
  readonly key: number;
  /** The values that it wrote, and that no later transaction in its file has removed. */
  readonly tokens: Set<string>;
  /** The keys that it deleted from `plain`. */
  readonly deleted: readonly unknown[];
  /** Whether it was written to a standby's file. */
  readonly isStray: boolean;
  /** Whether a restored backup has taken it from its file. */
  isErased: boolean;
}

/** The insert whose key SQLite generates. */
export const GENERATE = 'INSERT INTO auto (id, v) VALUES (NULL,';

/** The transactions of one run. */
export class Lines implements Disposable {
  readonly #schema: string;
  readonly #all: Transaction[] = [];
  #kept: readonly number[] = [];
  #newestTerm = 0;
  #replay: { readonly database: DatabaseSync; line: readonly number[] } | null = null;
  readonly #contents = new Map<number, unknown>();

  /** `schema` is what the first file has at the start. */
  constructor(schema: string) {
    this.#schema = schema;
  }

  /** Runs a transaction on a site. Returns it, or why it was refused. */
  write(site: Site, sql: string, isStray = false): string {
    const { app } = site;
    const [number, before] = [this.#all.length + 1, tokensOf(site)];
    const keys = (): unknown[] => site.rows('SELECT id FROM plain').flat();
    const [line, had] = [[...lineOf(site), number], keys()];
    try {
      app.exec(`BEGIN; INSERT INTO journal VALUES (${number}); ${sql}; COMMIT`);
    } catch (error) {
      if (app.isTransaction) app.exec('ROLLBACK');
      if (!isStray && !messageOf(error).includes('constraint failed')) throw error;
      return messageOf(error);
    }
    const [after, has] = [tokensOf(site), keys()];
    for (const { tokens } of this.#all.filter((one) => one.site === site))
      for (const token of tokens) if (before.has(token) && !after.has(token)) tokens.delete(token);
    const key = sql.startsWith(GENERATE) ? Number(site.rows('SELECT last_insert_rowid()')) : 0;
    const deleted = sql.startsWith('DELETE') ? had.filter((id) => !has.includes(id)) : [];
    const tokens = new Set([...after].filter((token) => !before.has(token)));
    this.#all.push({ line, site, sql, key, tokens, deleted, isStray, isErased: false });
    if (key > 0 && !isStray) this.#checkKey(line, key);
    return `${number}: ${sql}`;
  }

  /** A command starts only on a file that has all that was kept. */
  onStart(site: Site, term: number): void {
    const line = lineOf(site);
    if (term > this.#newestTerm)
      assert.ok(startsWith(line, this.#kept), `${site.node} starts without a kept transaction`);
    this.#newestTerm = Math.max(this.#newestTerm, term);
    this.checkKept(site);
  }

  /** The file is one that the application had, and all its transactions are kept for good. */
  checkKept(site: Site): void {
    const line = lineOf(site);
    const { node } = site;
    assert.deepEqual(line, this.#all[(line.at(-1) ?? 0) - 1]?.line ?? [], `${node} mixes lines`);
    assert.ok(!line.some((one) => this.#at(one).isStray), `${node} keeps a write to a standby`);
    assert.deepEqual(contentOf(site.app), this.#contentAfter(line), `${node} is not a replay`);
    if (startsWith(line, this.#kept)) this.#kept = line;
    assert.ok(startsWith(this.#kept, line), `${node} has left the line that was kept`);
  }

  /** Notes that the file of a site was replaced by an older copy, with its saved conflicts. */
  onRestore(site: Site): void {
    for (const one of this.#all) if (one.site === site) one.isErased = true;
  }

  /** Checks files that are at rest. Returns the number of transactions that were not kept. */
  checkEnd(sites: readonly Site[]): number {
    for (const site of sites) this.checkKept(site);
    for (const site of sites) assert.deepEqual(lineOf(site), this.#kept, `${site.node} is behind`);
    const lost = this.#all.filter((one, at) => !this.#kept.includes(at + 1) && !one.isErased);
    for (const one of lost) this.#checkSaved(one, lost);
    return lost.length;
  }

  [Symbol.dispose](): void {
    this.#replay?.database.close();
  }

  #at(number: number): Transaction {
    return this.#all[number - 1] ?? assert.fail(`There is no transaction ${number}`);
  }

  /** A generated key is new in its line, and as small as SQLite makes them. */
  #checkKey(line: readonly number[], key: number): void {
    const since = line.findLastIndex((one) => this.#at(one).sql.includes('DROP TABLE auto'));
    const earlier = line.slice(since + 1, -1).map((one) => this.#at(one).key);
    assert.ok(key > Math.max(0, ...earlier), `The key ${key} is generated again`);
    assert.ok(key <= this.#all.length, `The key ${key} is not SQLite's own`);
  }

  #checkSaved({ line, site, sql, tokens, deleted }: Transaction, lost: Transaction[]): void {
    const what = `transaction ${line.at(-1)} of ${site.node} (${sql})`;
    const has = (table: string, column: string, value: unknown): boolean =>
      site
        .rows(`SELECT row ->> '${column}' FROM ${CONFLICTS} WHERE table_name = '${table}'`)
        .flat()
        .includes(value);
    assert.ok(has('journal', 'n', line.at(-1)), `The ${what} is neither kept nor saved`);
    const saved = new Set(savedBy(site));
    for (const token of tokens) assert.ok(saved.has(token), `${token} of ${what} is not saved`);
    // A table that was replaced is saved as it was, and so without the deleted rows.
    const isReplaced = lost.some((one) => one.site === site && /TABLE plain\b/.test(one.sql));
    for (const id of isReplaced ? [] : deleted)
      assert.ok(has('plain', 'id', id), `The deletion in ${what} is not saved`);
  }

  #contentAfter(line: readonly number[]): unknown {
    const last = line.at(-1) ?? 0;
    if (this.#contents.has(last)) return this.#contents.get(last);
    if (this.#replay === null || !startsWith(line, this.#replay.line)) {
      this.#replay?.database.close();
      this.#replay = { database: new DatabaseSync(':memory:'), line: [] };
      this.#replay.database.exec(this.#schema);
    }
    const { database } = this.#replay;
    for (const number of line.slice(this.#replay.line.length)) {
      const { sql, key } = this.#at(number);
      const exact = sql.replace(GENERATE, GENERATE.replace('NULL', String(key)));
      database.exec(`BEGIN; INSERT INTO journal VALUES (${number}); ${exact}; COMMIT`);
    }
    this.#replay.line = line;
    this.#contents.set(last, contentOf(database));
    return this.#contents.get(last);
  }
}

function lineOf({ app }: Site): readonly number[] {
  return rowsOf(app, 'SELECT n FROM journal ORDER BY n').flat().map(Number);
}

function startsWith(line: readonly number[], start: readonly number[]): boolean {
  return start.every((number, at) => line[at] === number);
}
