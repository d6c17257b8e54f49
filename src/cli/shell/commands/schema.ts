import { literal } from '../cell.ts';
import { type DotCommand, refusal, type Shell, joinArguments } from './command.ts';

/** An SQL condition that excludes the internal objects of quorlite and SQLite. */
export const VISIBLE: string =
  String.raw`name NOT LIKE 'sqlite\_%' ESCAPE '\' AND ` +
  String.raw`name NOT LIKE '\_\_quorlite\_%' ESCAPE '\' AND ` +
  String.raw`tbl_name NOT LIKE '\_\_quorlite\_%' ESCAPE '\'`;

/** Commands that show the schema, and list or switch databases. */
export const SCHEMA_COMMANDS: readonly DotCommand[] = [
  {
    name: '.tables',
    usage: '[PATTERN]',
    about: 'Show the names of tables and views, optionally only those LIKE PATTERN',
    run: async ({ session }, [pattern]) => {
      const like = pattern === undefined ? '' : ` AND name LIKE ${literal(pattern)}`;
      const { rows } = await session.rowsOf(
        `SELECT name FROM sqlite_schema WHERE type IN ('table', 'view') AND ${VISIBLE}${like} ` +
          'ORDER BY name',
      );
      session.write(rows.map(([name]) => `${String(name)}\n`).join(''));
    },
  },
  {
    name: '.schema',
    usage: '[TABLE]',
    about: 'Show all CREATE statements, or those of TABLE and its indexes',
    run: async ({ session }, [table]) => {
      const only = table === undefined ? '' : ` AND tbl_name LIKE ${literal(table)}`;
      const { rows } = await session.rowsOf(
        `SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL AND ${VISIBLE}${only} ` +
          "ORDER BY tbl_name, type = 'table' DESC, name",
      );
      session.write(rows.map(([sql]) => `${String(sql)};\n`).join(''));
    },
  },
  {
    name: '.indexes',
    usage: '[TABLE]',
    about: 'Show the names of indexes',
    run: async ({ session }, [table]) => {
      const only = table === undefined ? '' : ` AND tbl_name LIKE ${literal(table)}`;
      const { rows } = await session.rowsOf(
        `SELECT name FROM sqlite_schema WHERE type = 'index' AND ${VISIBLE}${only} ORDER BY name`,
      );
      session.write(rows.map(([name]) => `${String(name)}\n`).join(''));
    },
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

async function use({ session, client }: Shell, args: readonly string[]): Promise<void> {
  if (session.plan.begin !== null) {
    throw refusal('Cannot switch to another database: end the transaction first');
  }
  await client.use(joinArguments(args, '.use', 'a database'));
}
