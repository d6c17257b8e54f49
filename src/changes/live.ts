import { setTimeout as delay } from 'node:timers/promises';

import { QuorliteError } from '../base/errors.ts';
import { foldName } from '../base/text.ts';
import type { Index } from '../raft/entry.ts';
import type { TypedValue } from '../result/typed-reader.ts';
import { StatementSplitter } from '../sql/splitter.ts';
import type { HistoryPart } from './history-files.ts';
import { ChangesReader } from './reader.ts';
import type { ChangeRecord } from './record.ts';

/** How long to wait for a change before it is looked whether anybody wants to know. */
const WAIT_MS = 5000;

/** What changes within this time is looked at together. */
const PAUSE_MS = 20;

/** A query whose table changes all the time runs no more often. */
const AGAIN_MS = 50;

/** Queries that run at a time. */
const RUNNING_MAX = 4;

/** Limits of one result, all of which is kept in memory. */
const ROWS_MAX = 10_000;
const MIB_MAX = 8;

/** The tables that a statement reads; virtual ones are not among them. */
const TABLES = `SELECT DISTINCT lower(s.tbl_name) FROM tables_used(?1) AS u
  JOIN sqlite_schema AS s ON s.name = u.name WHERE u.schema = 'main'`;

/**
 * The tables that a statement reads and whose changes are not recorded. A program names a virtual
 * table by its address only, which is the same in all programs of a connection.
 */
const UNRECORDED = `
  WITH opened AS MATERIALIZED (SELECT p4 FROM bytecode(?1) WHERE opcode = 'VOpen')
  SELECT name FROM pragma_table_list AS l WHERE CASE
    WHEN type = 'virtual' AND EXISTS (SELECT 1 FROM opened) THEN EXISTS (
      SELECT 1 FROM bytecode(format('SELECT * FROM "%w"', l.name)) WHERE p4 IN opened)
    WHEN type = 'shadow' OR name GLOB 'sqlite_*' THEN lower(name) IN (${TABLES})
  END`;

/** The tables of a query while they are looked up. */
const ALL_TABLES = { has: (): boolean => true };

/** The result of a read. */
export interface LiveRows {
  readonly columns: readonly string[];
  /** Row after row, a value for each column. */
  readonly values: readonly TypedValue[];
}

/** A database whose changes are kept. */
export interface LiveSource<Parameters> {
  readonly changes: (request: {
    readonly after: number | null;
    readonly timeoutMs: number;
  }) => Promise<HistoryPart>;
  /** Answers a read that sees everything up to the entry `index`. @throws when it fails */
  readonly read: (
    sql: string,
    parameters: Parameters | readonly [text: string],
    index: number,
  ) => Promise<LiveRows>;
}

/** A row by its columns. */
export type LiveRow = Readonly<Record<string, TypedValue>>;

/** How a result differs from the one before; at first all of its rows are added. */
export interface LiveChange {
  readonly added: readonly LiveRow[];
  /** As they are now. */
  readonly changed: readonly LiveRow[];
  /** As they were. */
  readonly removed: readonly LiveRow[];
}

/** A read whose result is followed. */
export interface LiveQuery<Parameters> {
  readonly sql: string;
  readonly parameters: Parameters;
  /** Columns that tell rows apart; empty: `id` when there is one, else all. */
  readonly key: readonly string[];
  readonly onChange: (change: LiveChange) => void;
  /** Nothing follows. */
  readonly onError: (error: unknown) => void;
}

/** A result by key, with a text that is equal for equal rows. */
type Rows = ReadonlyMap<string, readonly [text: string, row: LiveRow]>;

interface Followed<Parameters> {
  readonly query: LiveQuery<Parameters>;
  /** Null: they have to be looked up. */
  tables: Pick<ReadonlySet<string>, 'has'> | null;
  /** Null: nobody has heard of it yet. */
  rows: Rows | null;
  /** Something that it reads has changed since it ran. */
  isOld: boolean;
  isRunning: boolean;
}

/**
 * Follows the results of reads: each runs again only when a table that it reads has changed. All of
 * them share one look at the changes.
 */
export class LiveQueries<Parameters> {
  readonly #source: LiveSource<Parameters>;
  readonly #followed = new Set<Followed<Parameters>>();
  #running = 0;
  /** Changes up to this entry are known; null: nothing runs before it is known where to follow. */
  #index: Index | null = null;
  #isFollowing = false;

  constructor(source: LiveSource<Parameters>) {
    this.#source = source;
  }

  /** Begins to follow a query; gives what ends that. */
  add(query: LiveQuery<Parameters>): () => void {
    const followed = { query, tables: null, rows: null, isOld: true, isRunning: false };
    this.#followed.add(followed);
    if (!this.#isFollowing) void this.#follow();
    else this.#runSome();
    return () => void this.#followed.delete(followed);
  }

  async #follow(): Promise<void> {
    this.#isFollowing = true;
    while (this.#followed.size > 0) {
      const after = this.#index;
      try {
        const timeoutMs = after === null ? 0 : WAIT_MS;
        const { records, through } = await this.#source.changes({ after, timeoutMs });
        this.#index = through;
        if (records.length > 0) this.#note(records);
        if (after === null) this.#forgetTables();
        this.#runSome();
        if (records.length > 0) await delay(PAUSE_MS);
      } catch (error) {
        const code = error instanceof QuorliteError ? error.code : null;
        const isRefused = code === 'unknown-database' || code === 'unauthorized';
        if (isRefused || (code === 'not-kept' && after === null))
          for (const followed of this.#followed) this.#fail(followed, error);
        // Changes may be missing: everything runs again.
        this.#index = null;
        await delay(AGAIN_MS);
      }
    }
    this.#index = null;
    this.#isFollowing = false;
  }

  #note(records: readonly ChangeRecord[]): void {
    const changed = new Set<string>();
    let isNewSchema = false;
    for (const { bytes } of records) {
      const { tables, mayChangeSchema } = new ChangesReader(bytes);
      for (const { name } of tables) changed.add(foldName(name));
      isNewSchema ||= mayChangeSchema;
    }
    const names = [...changed];
    for (const followed of this.#followed) {
      if (isNewSchema) followed.tables = null;
      const { tables } = followed;
      followed.isOld ||= tables === null || names.some((name) => tables.has(name));
    }
  }

  /** Anything may have changed, also the schema. */
  #forgetTables(): void {
    for (const followed of this.#followed) {
      followed.tables = null;
      followed.isOld = true;
    }
  }

  #runSome(): void {
    const index = this.#index;
    if (index === null) return;
    for (const followed of this.#followed) {
      if (this.#running >= RUNNING_MAX) return;
      if (followed.isOld && !followed.isRunning) void this.#run(followed, index);
    }
  }

  async #run(followed: Followed<Parameters>, index: Index): Promise<void> {
    const { sql, parameters, key, onChange } = followed.query;
    this.#running++;
    followed.isRunning = true;
    followed.isOld = false;
    followed.tables ??= ALL_TABLES;
    try {
      const rows = rowsOf(await this.#source.read(sql, parameters, index), key);
      if (followed.tables === ALL_TABLES) {
        const tables = await this.#tablesOf(sql, index);
        // Not when the schema has changed meanwhile.
        if (followed.tables === ALL_TABLES) followed.tables = tables;
      }
      const change = differenceOf(followed.rows, rows);
      followed.rows = rows;
      if (change !== null && this.#followed.has(followed)) onChange(change);
    } catch (error) {
      this.#fail(followed, error);
    }
    // It goes to the end of the queue, or the first queries could take all turns.
    if (this.#followed.delete(followed)) this.#followed.add(followed);
    this.#running--;
    this.#runSome();
    await delay(AGAIN_MS);
    followed.isRunning = false;
    this.#runSome();
  }

  /** @throws {QuorliteError} when changes of some cannot be noticed */
  async #tablesOf(sql: string, index: number): Promise<ReadonlySet<string>> {
    // SQLite names the tables of the first statement only.
    const splitter = new StatementSplitter();
    if (splitter.push(sql).length + (splitter.finish() === null ? 0 : 1) > 1)
      throw new QuorliteError('invalid-request', 'Cannot follow more than one statement');
    const [names, unrecorded] = await Promise.all(
      [TABLES, UNRECORDED].map((select) => this.#source.read(select, [sql], index)),
    );
    const [table] = unrecorded?.values ?? [];
    if (table === undefined) return new Set(names?.values.map(String));
    const reason = 'changes of virtual tables and internal tables are not kept';
    const text = `Cannot follow a result of ${String(table)}: ${reason}`;
    throw new QuorliteError('invalid-request', text);
  }

  #fail(followed: Followed<Parameters>, error: unknown): void {
    if (this.#followed.delete(followed)) followed.query.onError(error);
  }
}

/** About how many bytes values take. */
export function bytesOf(values: readonly TypedValue[]): number {
  const sizeOf = (value: TypedValue): number =>
    typeof value === 'string' || value instanceof Uint8Array ? value.length : 0;
  return values.reduce<number>((sum, value) => sum + 8 + sizeOf(value), 0);
}

/** @throws {QuorliteError} `too-large` */
function rowsOf({ columns, values }: LiveRows, given: readonly string[]): Rows {
  const width = columns.length;
  if (width === 0) throw new QuorliteError('invalid-request', 'Only a read has a result to follow');
  if (values.length > ROWS_MAX * width || bytesOf(values) > MIB_MAX * 2 ** 20) {
    const text = `Cannot follow a result with more than ${ROWS_MAX} rows or ${MIB_MAX} MiB`;
    throw new QuorliteError('too-large', text);
  }
  const usual = columns.includes('id') ? ['id'] : columns;
  const places = (given.length === 0 ? usual : given).map((name) => columns.indexOf(name));
  if (places.includes(-1))
    throw new QuorliteError('invalid-request', `The result has no column ${given.join(' or ')}`);
  const rows = new Map<string, readonly [string, LiveRow]>();
  const counts = new Map<string, number>();
  for (let at = 0; at < values.length; at += width) {
    const row = values.slice(at, at + width);
    const key = textOf(places.map((place) => row[place] ?? null));
    // Equal ones are told apart by their number.
    const count = (counts.get(key) ?? 0) + 1;
    counts.set(key, count);
    rows.set(`${key} ${count}`, [
      textOf(row),
      Object.fromEntries(columns.map((name, i) => [name, row[i] ?? null])),
    ]);
  }
  return rows;
}

function textOf(values: readonly TypedValue[]): string {
  return JSON.stringify(
    values.map((value) => {
      if (typeof value === 'bigint' || value === Infinity || value === -Infinity)
        return [String(value)];
      return value instanceof Uint8Array ? { hex: Buffer.from(value).toString('hex') } : value;
    }),
  );
}

/** Null: there is none. At first there always is one. */
function differenceOf(before: Rows | null, after: Rows): LiveChange | null {
  const added: LiveRow[] = [];
  const changed: LiveRow[] = [];
  const removed: LiveRow[] = [];
  for (const [key, [text, row]] of after) {
    const known = before?.get(key);
    if (known === undefined) added.push(row);
    else if (known[0] !== text) changed.push(row);
  }
  for (const [key, [, row]] of before ?? []) if (!after.has(key)) removed.push(row);
  const isSame = added.length + changed.length + removed.length === 0;
  return before !== null && isSame ? null : { added, changed, removed };
}
