/**
 * Dumps write to SQLite's own tables, which no client may do. This carries out what such statements
 * mean, and nothing that could damage the database.
 */

import { foldName } from '../../base/pure/text.ts';
import type { ConnectionState } from '../execute/connection-state.ts';
import { atomically, reloadSchema, writeSchema } from '../execute/edit-schema.ts';
import { OTHER_SCHEMA_CHANGE } from '../execute/guard.ts';
import { textFrom } from '../execute/schema.ts';
import { literal } from '../text/names.ts';
import { missingModule, parseVirtualTable } from '../text/virtual-table.ts';
import type { Connection } from '../wasm/connection.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import { modulesOf, textRows } from './check.ts';
import type { SchemaRow } from './fts.ts';

const VERB = /CREATE\s+TABLE(?:\s+IF\s+NOT\s+EXISTS)?|INSERT(?:\s+OR\s+\w+)?\s+INTO|DELETE\s+FROM/;
const OWN_TABLE = new RegExp(`^(${VERB.source})\\s+["'\`[]?sqlite_(\\w+)["'\`\\]]?`, 'i');
const SCHEMA_IS_WRITTEN = /^PRAGMA\s+writable_schema\s*[=(]\s*['"]?(?:off|reset|0|no|false)\b/i;

/** Collects the rows that a dump inserts into the schema table. */
const PENDING = 'temp."quorlite schema"';
const CREATE_PENDING = `CREATE TABLE IF NOT EXISTS ${PENDING}(type, name, tbl_name, rootpage, sql)`;

/** Translates the statements of one script. */
export class DumpedSchema {
  readonly #state: ConnectionState;
  #hasPending = false;
  /** Whether the script has defined a virtual table in this way. */
  hasDefined = false;

  constructor(state: ConnectionState) {
    this.#state = state;
  }

  /** Calls `run` for each statement that stands for `sql`. */
  execute(sql: string, run: (sql: string) => void): void {
    const statements = this.#translate(sql);
    for (const one of statements) run(one);
    // Check the new row now, so that an error has the right line.
    if (statements[0] === CREATE_PENDING) this.#state.guard.asOwner(() => this.#inserts());
  }

  #translate(sql: string): readonly string[] {
    if (SCHEMA_IS_WRITTEN.test(sql)) this.finish();
    const [start = '', verb = '', name = ''] = OWN_TABLE.exec(sql) ?? [];
    const own = /^create/i.test(verb) ? [] : [sql];
    switch (foldName(name)) {
      case 'master':
      case 'schema':
        if (!/^insert/i.test(verb)) return [sql];
        this.#hasPending = true;
        return [CREATE_PENDING, `INSERT INTO ${PENDING}${sql.slice(start.length)}`];
      case 'sequence':
        this.#state.guard.asOwner(() => {
          writeSchema(
            this.#state.connection,
            'CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq)',
          );
        });
        return own;
      case 'stat1':
        return own.length === 0 ? ['ANALYZE sqlite_schema'] : own;
      // This build does not use these statistics.
      case 'stat2':
      case 'stat3':
      case 'stat4':
        return [];
      default:
        return [sql];
    }
  }

  /** Defines the collected virtual tables, whose data is in ordinary tables by now. */
  finish(): void {
    if (!this.#hasPending) return;
    this.#hasPending = false;
    const { connection, guard, recorder, statements, watch } = this.#state;
    guard.asOwner(() => {
      connection.exec(CREATE_PENDING);
      const inserts = this.#inserts();
      if (inserts === '') return;
      recorder?.begin();
      atomically(connection, watch, () => {
        writeSchema(connection, `${inserts} DELETE FROM ${PENDING}`);
        reloadSchema(connection);
      });
      const sql = `PRAGMA writable_schema=ON; ${inserts} PRAGMA writable_schema=RESET;`;
      recorder?.done({ sql }, null, OTHER_SCHEMA_CHANGE);
      this.hasDefined = true;
    });
    statements.recheckSchema();
  }

  /** Call it after `finish`, so that no session keeps the table of the collected rows. */
  dropOwnTable(): void {
    const { connection, guard } = this.#state;
    guard.asOwner(() => connection.exec(`DROP TABLE IF EXISTS ${PENDING}`));
  }

  #inserts(): string {
    const rows = textRows(this.#state.connection, `SELECT type, name, sql FROM ${PENDING}`);
    return rows.map((row) => this.#insertOf(row)).join(' ');
  }

  #insertOf([type, name = '', sql = '']: readonly string[]): string {
    const table = parseVirtualTable(sql);
    if (type !== 'table' || table?.name !== name)
      throw new SqliteError(RESULT.error, 'a script may add only virtual tables to sqlite_schema');
    const same = `type <> 'trigger' AND name = ${literal(name)} COLLATE NOCASE`;
    if (textFrom(this.#state.connection, `SELECT 1 FROM main.sqlite_schema WHERE ${same}`) !== '')
      throw new SqliteError(RESULT.error, `table ${name} already exists`);
    const values = ['table', name, name, sql].map(literal).join();
    return `INSERT INTO main.sqlite_schema(type,name,tbl_name,sql,rootpage) VALUES(${values},0);`;
  }
}

/** Returns the objects of the database, in the order of their creation. */
export function schemaRows(connection: Connection): readonly SchemaRow[] {
  const select = 'SELECT type, name, sql FROM main.sqlite_schema WHERE sql NOT NULL';
  return textRows(connection, select).map(([type = '', name = '', sql = '']) => [type, name, sql]);
}

/** Returns a warning for each virtual table whose module is missing. */
export function missingModules(connection: Connection): string[] {
  const modules = modulesOf(connection);
  return schemaRows(connection).flatMap(([, , sql]) => missingModule(sql, modules) ?? []);
}
