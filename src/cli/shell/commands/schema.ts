import { literal } from '../cell.ts';
import { type DotCommand, refusal, type Shell, joinArguments } from './command.ts';

/** An SQL condition that excludes the internal objects of quorlite and SQLite. */
export const VISIBLE: string =
  String.raw`name NOT LIKE 'sqlite\_%' ESCAPE '\' AND ` +
  String.raw`name NOT LIKE '\_\_quorlite\_%' ESCAPE '\' AND ` +
  String.raw`tbl_name NOT LIKE '\_\_quorlite\_%' ESCAPE '\'`;

/** The stored and the temporary objects. As in SQLite's shell, the latter have a prefix. */
const ALL_OBJECTS = `(SELECT '' AS prefix, * FROM main.sqlite_schema
  UNION ALL SELECT 'temp.', * FROM temp.sqlite_schema)`;
const STORED_OBJECTS = `(SELECT '' AS prefix, * FROM sqlite_schema)`;

/** Matches the words before the name. SQLite stores them in this form. */
const BEFORE_NAME = /^CREATE (?:UNIQUE )?[A-Z]+ /;

/** Commands that show the schema, and list or switch databases. */
export const SCHEMA_COMMANDS: readonly DotCommand[] = [
  {
    name: '.tables',
    usage: '[PATTERN]',
    about: 'Show the names of tables and views, optionally only those LIKE PATTERN',
    run: (shell, [pattern]) =>
      showNames(shell, `type IN ('table', 'view')${like('name', pattern)}`),
  },
  {
    name: '.schema',
    usage: '[TABLE]',
    about: 'Show all CREATE statements, or those of TABLE and its indexes',
    run: showSchema,
  },
  {
    name: '.indexes',
    usage: '[TABLE]',
    about: 'Show the names of indexes',
    run: (shell, [table]) => showNames(shell, `type = 'index'${like('tbl_name', table)}`),
  },
  {
    name: '.databases',
    usage: '',
    about: 'Show the names of the databases of the cluster',
    run: async ({ session, client }) => {
      const databases = await client.port.databases.list();
      session.write(databases.map(({ name }) => `${name}\n`).join(''));
    },
  },
  { name: '.use', usage: 'DATABASE', about: 'Switch to another database', run: use },
];

async function showNames(shell: Shell, condition: string): Promise<void> {
  const { session } = shell;
  const { rows } = await session.rowsOf(
    `SELECT prefix || name FROM ${objectsOf(shell)} WHERE ${condition} AND ${VISIBLE} ORDER BY 1`,
  );
  session.write(rows.map(([name]) => `${String(name)}\n`).join(''));
}

async function showSchema(shell: Shell, [table]: readonly string[]): Promise<void> {
  const { session } = shell;
  const { rows } = await session.rowsOf(
    `SELECT sql, prefix FROM ${objectsOf(shell)} ` +
      `WHERE sql IS NOT NULL AND ${VISIBLE}${like('tbl_name', table)} ` +
      "ORDER BY prefix, tbl_name, type = 'table' DESC, name",
  );
  const statements = rows.map(([sql, prefix]) =>
    prefix === 'temp.' ? String(sql).replace(BEFORE_NAME, '$&temp.') : String(sql),
  );
  session.write(statements.map((sql) => `${sql};\n`).join(''));
}

function objectsOf({ client }: Shell): string {
  return client.hasTemporary ? ALL_OBJECTS : STORED_OBJECTS;
}

/** Returns a further condition. A pattern with a dot may also match the name with its prefix. */
function like(column: string, pattern: string | undefined): string {
  if (pattern === undefined) return '';
  const test = `${column} LIKE ${literal(pattern)}`;
  return pattern.includes('.') ? ` AND (${test} OR prefix || ${test})` : ` AND ${test}`;
}

async function use({ session, client }: Shell, args: readonly string[]): Promise<void> {
  if (session.plan.begin !== null) {
    throw refusal('Cannot switch to another database: end the transaction first');
  }
  await client.use(joinArguments(args, '.use', 'a database'));
}
