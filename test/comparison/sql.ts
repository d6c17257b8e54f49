import type { Draw } from '../../sim/common/random.ts';
import type { Schema, Table } from './tables.ts';
import { literalOf } from './values.ts';

/**
 * Returns the SQL for one value: a literal or a placeholder. For a placeholder, it also adds a
 * value to the statement's parameters.
 */
export type Place = () => string;

/** Generates a random statement that may write. */
export function writeOf(draw: Draw, schema: Schema, place: Place): string {
  const table = draw.pick(schema.tables);
  const { name, columns } = table;
  const column = draw.pick(columns);
  const id = draw.below(20);
  const returning = draw.percent(15) ? ` RETURNING ${draw.pick(['*', 'id', `id, ${column}`])}` : '';
  switch (draw.below(14)) {
    case 0:
      return `UPDATE ${name} SET ${column} = ${place()} WHERE id = ${id}${returning}`;
    case 1:
      return `UPDATE ${name} SET ${column} = ${expressionOf(draw, table)}${returning}`;
    case 2:
      return `DELETE FROM ${name} WHERE id > ${place()}${returning}`;
    case 3:
      return (
        `INSERT INTO ${name}(id, ${column}) VALUES (${id}, ${place()}) ` +
        `ON CONFLICT(id) DO UPDATE SET ${column} = excluded.${column}${returning}`
      );
    case 4:
      return `INSERT OR IGNORE INTO ${name}(id, ${column}) VALUES (${id}, ${place()})${returning}`;
    case 5:
      return `REPLACE INTO ${name}(id, ${column}) VALUES (${id}, ${place()})${returning}`;
    case 6:
      return (
        `INSERT INTO ${name}(${column}) SELECT ${expressionOf(draw, table)} ` +
        `FROM ${name} LIMIT 3`
      );
    case 7:
      return definitionOf(draw, table);
    default: {
      const rows = Array.from(
        { length: draw.between(1, 4) },
        () => `(${columns.map(place).join(', ')})`,
      );
      return `INSERT INTO ${name}(${columns.join(', ')}) VALUES ${rows.join(', ')}${returning}`;
    }
  }
}

function definitionOf(draw: Draw, { name, columns: [column = 'a'] }: Table): string {
  return draw.pick([
    'CREATE TABLE IF NOT EXISTS w (k TEXT PRIMARY KEY, n) WITHOUT ROWID',
    'DROP TABLE IF EXISTS w',
    `CREATE INDEX IF NOT EXISTS more ON ${name}(${column})`,
    'DROP INDEX IF EXISTS more',
    `ALTER TABLE ${name} ADD COLUMN z INTEGER DEFAULT 3`,
    `DELETE FROM ${name}`,
    "INSERT INTO w VALUES ('k', 1)",
    'PRAGMA user_version = 7',
    'VACUUM',
    'ANALYZE',
  ]);
}

/** Generates a random read-only statement. */
export function readOf(draw: Draw, { tables }: Schema, place: Place): string {
  const [one, two] = draw.percent(50) ? tables : [tables[1], tables[0]];
  const { name } = one;
  const column = draw.pick(one.columns);
  switch (draw.below(16)) {
    case 0:
      return `SELECT count(*), sum(${column}), min(${column}), max(${column}) FROM ${name}`;
    case 1:
      return (
        `SELECT ${column}, count(*) AS n FROM ${name} GROUP BY ${column} ` +
        `HAVING n > ${draw.below(2)} ORDER BY 1, 2`
      );
    case 2:
      return (
        `SELECT ${name}.*, ${two.name}.${draw.pick(two.columns)} FROM ${name} ` +
        `${draw.pick(['JOIN', 'LEFT JOIN'])} ${two.name} ON ${two.name}.id = ${name}.id ORDER BY 1`
      );
    case 3:
      return `SELECT id FROM ${name} UNION SELECT id FROM ${two.name} ORDER BY 1 LIMIT 5`;
    case 4:
      return (
        'WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n LIMIT 4) ' +
        'SELECT i FROM n'
      );
    case 5:
      return `SELECT id, row_number() OVER (ORDER BY id DESC) AS place FROM ${name} ORDER BY id`;
    case 6:
      return `SELECT ${place()}, ${place()} AS second`;
    case 7:
    case 8:
      return `SELECT id, ${expressionOf(draw, one)} AS x FROM ${name} ORDER BY id`;
    case 9:
      return `SELECT * FROM ${name} WHERE ${column} = ${place()} ORDER BY id`;
    case 10:
      return draw.pick([
        `VALUES (${literalOf(draw)}, ${literalOf(draw)}), (1, 2)`,
        `PRAGMA table_info(${name})`,
        'PRAGMA user_version',
        'PRAGMA foreign_keys',
        'PRAGMA journal_mode',
        'SELECT type, name, sql FROM sqlite_master ORDER BY name',
        'SELECT x FROM v ORDER BY id',
        `EXPLAIN QUERY PLAN SELECT * FROM ${name} WHERE id = 3`,
        'SELECT last_insert_rowid()',
      ]);
    default:
      return `SELECT * FROM ${name} ORDER BY id`;
  }
}

function expressionOf(draw: Draw, { columns }: Table): string {
  const column = draw.pick(columns);
  return draw.pick([
    `typeof(${column})`,
    `instr(${column}, 's')`,
    `substr(${column}, 1, 3)`,
    `quote(${column})`,
    `upper(${column}) || '!'`,
    `coalesce(${column}, ${literalOf(draw)})`,
    `CASE WHEN id % 2 THEN ${column} ELSE ${literalOf(draw)} END`,
    `CAST(${column} AS ${draw.pick(['TEXT', 'INTEGER', 'REAL'])})`,
    `id + ${literalOf(draw)}`,
    `id * 1.5`,
    `id / ${draw.below(3)}`,
    "date('2024-01-31', '+' || id || ' months')",
    "strftime('%Y-%m-%dT%H:%M:%fZ', 1700000000, 'unixepoch')",
    "julianday('2000-01-01')",
    "json_object('id', id, 'v', json('[1,2]'))",
    `abs(-9223372036854775807)`,
    `9223372036854775807 + id`,
    `printf('%.3f|%5d', id, id)`,
    `(SELECT count(*) FROM u)`,
    `${literalOf(draw)} IS NULL`,
    literalOf(draw),
  ]);
}

/** SQL that is malformed or fails when executed. */
const BROKEN = [
  'SELEC 1',
  'SELECT',
  'SELECT * FROM missing',
  'SELECT missing FROM t',
  'SELECT missing(1)',
  "SELECT 'open",
  'SELECT (1',
  'INSERT INTO t VALUES (1, 2, 3, 4, 5, 6, 7, 8)',
  'INSERT INTO missing VALUES (1)',
  'CREATE TABLE t (id)',
  'DROP TABLE missing',
  'SELECT abs(-9223372036854775807 - 1)',
  "SELECT json('{')",
  'SELECT 9e999',
  'INSERT INTO t(id) VALUES (1), (1)',
  "INSERT INTO t(id) VALUES ('text')",
  "ATTACH ':memory:' AS other",
  'PRAGMA synchronous=OFF',
  'PRAGMA journal_mode=DELETE',
  'COMMIT',
  'ROLLBACK',
];

/** Generates unusual SQL for a read, such as an empty string or several statements. */
export function oddReadOf(draw: Draw, make: () => string): string {
  switch (draw.below(8)) {
    case 0:
      return '';
    case 1:
      return `${make()}; ${make()}`;
    case 2:
      return `-- first\n${make()}`;
    case 3:
      return `/* ; */ ${make()} ;`;
    default:
      return draw.pick(BROKEN);
  }
}

/**
 * Generates unusual SQL for a write request, such as comments or empty statements.
 *
 * Do not use this SQL in a read request, where it triggers two rqlite bugs. A trailing comment or
 * empty statement makes rqlite loop forever and use more and more memory. A transaction that is
 * left open makes later reads return old data.
 */
export function oddWriteOf(draw: Draw, make: () => string): string {
  switch (draw.below(10)) {
    case 0:
      return draw.pick([' ', ';', ';;', '-- nothing', '/* nothing */', '/* open']);
    case 1:
    case 2: {
      const sql = make();
      return sql.includes('RETURNING') ? sql : `${sql}${draw.pick([' -- last', ';;'])}`;
    }
    case 3:
      return `BEGIN; ${make()}; ${make()}; ${draw.pick(['COMMIT', 'ROLLBACK', 'END'])}`;
    case 4:
      return draw.percent(30) ? draw.pick(['BEGIN', 'SAVEPOINT s']) : draw.pick(BROKEN);
    default:
      return oddReadOf(draw, make);
  }
}
