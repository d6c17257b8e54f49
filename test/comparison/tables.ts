import type { Draw } from '../../sim/common/random.ts';
import { literalOf } from './values.ts';

/** A randomly generated table. */
export interface Table {
  readonly name: string;
  /** The column names, except for the primary key `id`. */
  readonly columns: readonly string[];
}

/** Tables and the statements that create them. */
export interface Schema {
  readonly tables: readonly [Table, Table];
  readonly statements: readonly string[];
}

const TYPES = [
  'INTEGER',
  'INT',
  'TEXT',
  'REAL',
  'BLOB',
  'NUMERIC',
  'BOOLEAN',
  'DATE',
  'DATETIME',
  'TIMESTAMP',
  'VARCHAR(20)',
  'JSON',
  'DECIMAL(10,2)',
  '',
];

/** Generates two random tables, sometimes with constraints, an index, a view or a trigger. */
export function schemaOf(draw: Draw): Schema {
  const [first, second] = [tableOf(draw, 't'), tableOf(draw, 'u')];
  const statements = [first.sql, second.sql];
  const [a = 'a'] = first.table.columns;
  if (draw.percent(30)) statements.push(`CREATE INDEX t_${a} ON t(${a})`);
  if (draw.percent(30)) statements.push(`CREATE VIEW v AS SELECT id, ${a} AS x FROM t`);
  if (draw.percent(15)) {
    statements.push(
      'CREATE TRIGGER log AFTER DELETE ON t BEGIN ' +
        'INSERT INTO u(id) SELECT 1000 + coalesce(max(id), 0) FROM u; END',
    );
  }
  return { tables: [first.table, second.table], statements };
}

function tableOf(draw: Draw, name: string): { readonly table: Table; readonly sql: string } {
  const columns = ['a', 'b', 'c', 'd'].slice(0, draw.between(2, 5));
  const defined = columns.map((column) => `${column} ${draw.pick(TYPES)}${constraintOf(draw)}`);
  return {
    table: { name, columns },
    sql: `CREATE TABLE ${name} (id INTEGER PRIMARY KEY, ${defined.join(', ')})`,
  };
}

function constraintOf(draw: Draw): string {
  switch (draw.below(20)) {
    case 0:
      return ' UNIQUE';
    case 1:
      return ' NOT NULL';
    case 2:
      return ` DEFAULT ${literalOf(draw)}`;
    case 3:
      return " CHECK (typeof(id) = 'integer' AND id <> 13)";
    case 4:
      return ' COLLATE NOCASE';
    default:
      return '';
  }
}
