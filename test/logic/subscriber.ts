/** A subscriber that keeps a copy of a database with nothing but its change stream. */

import assert from 'node:assert/strict';
import { DatabaseSync, type SQLInputValue } from 'node:sqlite';
import { inspect } from 'node:util';

import type { Change, ChangedRow } from '../../src/sqlite/rows/reader.ts';
import type { ChangedTable } from '../../src/sqlite/rows/table.ts';

const OBJECTS = `SELECT s.type, s.name, s.sql, l.type AS kind
  FROM sqlite_schema AS s LEFT JOIN pragma_table_list AS l ON s.name = l.name AND schema = 'main'
  WHERE s.name NOT LIKE 'sqlite%' AND l.type IS NOT 'shadow' ORDER BY s.type <> 'table', s.name`;

interface SchemaObject {
  readonly type: string;
  readonly name: string;
  readonly sql: string;
  /** `table` for an ordinary table. */
  readonly kind: string | null;
}

/** A copy in memory. Its triggers and views do nothing: the stream has the rows of triggers. */
export class Subscriber implements Disposable {
  readonly #copy = new DatabaseSync(':memory:', {
    enableForeignKeyConstraints: false,
    enableDoubleQuotedStringLiterals: true,
  });

  /** Starts with the content of `source`, as from a backup. */
  constructor(source: DatabaseSync) {
    this.#copy.exec('PRAGMA ignore_check_constraints = ON');
    const objects = objectsOf(source);
    const triggersLast = objects.toSorted(
      (a, b) => +(a.type === 'trigger') - +(b.type === 'trigger'),
    );
    for (const { name, sql, kind } of triggersLast) {
      this.#copy.exec(withoutEffect(sql));
      if (kind !== 'table') continue;
      const select = `SELECT name FROM pragma_table_xinfo('${name}') WHERE hidden = 0`;
      const columns = rowsOf(source, select).map(([column]) => column as string);
      for (const row of rowsOf(source, `SELECT ${columns.join()} FROM "${name}"`))
        this.#insert(name, columns, row);
    }
  }

  /** Applies a change. Fails unless it fits the copy exactly. */
  take(change: Change): void {
    if (change.kind === 'schema') {
      this.#copy.exec(withoutEffect(change.sql));
      return;
    }
    const { table, before, after } = change;
    const columns = table.columns.filter(({ isGenerated }) => !isGenerated).map(({ name }) => name);
    if (before !== null) {
      const isSame = columns.map((name) => `"${name}" IS ? COLLATE BINARY`).join(' AND ');
      const hasKey = table.columns.some(({ keyPlace }) => keyPlace > 0);
      const one = `rowid = (SELECT rowid FROM "${table.name}" WHERE ${isSame} LIMIT 1)`;
      const remove = `DELETE FROM "${table.name}" WHERE ${hasKey ? isSame : one}`;
      const { changes } = this.#copy.prepare(remove).run(...valuesOf(table, before));
      assert.equal(changes, 1, `${table.name} has no row ${before.values.join()}`);
    }
    if (after !== null) this.#insert(table.name, columns, valuesOf(table, after));
  }

  /** Fails unless the copy has the objects of `source`, and the rows of its ordinary tables. */
  compare(source: DatabaseSync): void {
    assert.deepEqual(contentOf(this.#copy), contentOf(source), 'the copy from the change stream');
  }

  [Symbol.dispose](): void {
    this.#copy.close();
  }

  #insert(table: string, columns: readonly string[], values: readonly SQLInputValue[]): void {
    const places = columns.map(() => '?').join();
    this.#copy
      .prepare(`INSERT INTO "${table}"(${columns.join()}) VALUES (${places})`)
      .run(...values);
  }
}

function withoutEffect(sql: string): string {
  if (/^\s*CREATE VIEW/.test(sql)) return sql.replace(/ AS SELECT .*/, ' AS SELECT 1');
  return sql.replace(/ BEGIN .*/, ' BEGIN SELECT 1; END');
}

function valuesOf({ columns }: ChangedTable, { values }: ChangedRow): SQLInputValue[] {
  return values.filter((_, at) => columns[at]?.isGenerated === false);
}

function contentOf(database: DatabaseSync): unknown {
  return objectsOf(database).map(({ type, name, kind }) => {
    const rows = kind === 'table' ? rowsOf(database, `SELECT * FROM "${name}"`) : [];
    const texts = rows.map((row) => inspect(row));
    return { type, name, rows: texts.sort() };
  });
}

function objectsOf(database: DatabaseSync): SchemaObject[] {
  const statement = database.prepare(OBJECTS);
  statement.setReturnArrays(false);
  return statement.all() as unknown as SchemaObject[];
}

function rowsOf(database: DatabaseSync, sql: string): SQLInputValue[][] {
  const statement = database.prepare(sql);
  statement.setReturnArrays(true);
  statement.setReadBigInts(true);
  return statement.all() as unknown as SQLInputValue[][];
}
