// The requests that release 0.1 executes for the data directories in this folder.

/** A request of rqlite's HTTP API. It is a transaction if its first element is `ATOMIC`. */
export type Request = readonly (string | readonly unknown[])[];

export const ATOMIC = '?transaction';

const NOTE = 'INSERT INTO notes (value) VALUES';

export const SCHEMA: Request = [
  `CREATE TABLE notes (value, at DEFAULT CURRENT_TIMESTAMP, salt DEFAULT (randomblob(5)))`,
  'CREATE TABLE parents (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE)',
  'CREATE TABLE children (parent REFERENCES parents ON DELETE CASCADE, day)',
  'CREATE TABLE late (parent REFERENCES parents DEFERRABLE INITIALLY DEFERRED)',
  'CREATE INDEX days ON children (date(day))',
  'CREATE VIRTUAL TABLE texts USING fts5 (body)',
  `CREATE TRIGGER born AFTER INSERT ON parents BEGIN
     ${NOTE} (last_insert_rowid() || ' ' || random() || ' ' || unixepoch('subsec'));
   END`,
  // The gap in the rowids must survive.
  `${NOTE} (1), (2), (3); DELETE FROM notes WHERE value = 2`,
  "INSERT INTO parents (name) VALUES ('a'), ('b'), ('c')",
  'PRAGMA user_version = 7',
];

/** Statements that release 0.1 logged, and then rejected. */
const REJECTED = [
  "ATTACH ':memory:' AS other",
  "VACUUM INTO 'copy.db'",
  'CREATE TEMP TABLE passing (n)',
  'CREATE TABLE temp.passing (n)',
  'DELETE FROM __quorlite_state',
  "DROP TABLE '__quorlite_state'",
  'CREATE TABLE "__quorlite_mine" (n)',
  'PRAGMA ignore_check_constraints = ON',
  'PRAGMA journal_mode = DELETE',
  'PRAGMA optimize',
  'PRAGMA unknown',
  'EXPLAIN PRAGMA foreign_keys = OFF',
  "CREATE INDEX today ON late (date('now'))",
  'CREATE TABLE checked (n CHECK (n < unixepoch()))',
  'CREATE TABLE generated (n, at AS (CURRENT_TIME))',
  'INSERT INTO notes (value) SELECT count(*) FROM dbstat',
  'INSERT INTO notes (value) SELECT * FROM pragma_page_count',
  `${NOTE} (?)`,
  `${NOTE} (1)\0`,
  'BEGIN',
  'COMMIT',
  'VACUUM',
];

/** Requests whose effects depend on how release 0.1 executed them. */
export const TAIL: readonly Request[] = [
  [`${NOTE} (changes()), (last_insert_rowid()), (total_changes())`],
  [`${NOTE} (random()), (random()); BAD; ${NOTE} (randomblob('7'))`, `${NOTE} (random())`],
  [
    `${NOTE} (date()), (time('now')), (datetime('NOW', 'localtime', '+1 day')), (julianday()),
       (strftime('%f')), (strftime('%s', 'subsec')), (timediff('now', '2000-01-01')),
       (CURRENT_DATE), (CURRENT_TIME), (datetime(0, 'unixepoch', 'utc')), ("quoted")`,
  ],
  [[`${NOTE} (?), (?), (?); ${NOTE} (?2), (?1), (:a)`, -3, 1.5, 'é', [0, 255], null, 2 ** 53]],
  [[`${NOTE} (:a), (@b), ($a)`, { a: 'first', b: true }]],
  ['PRAGMA foreign_keys = ON', "INSERT INTO children VALUES (1, '2020-01-01'), (2, NULL)"],
  ['INSERT INTO children VALUES (99, NULL)', 'DELETE FROM parents WHERE id = 1'],
  ['INSERT INTO late VALUES (99)', `${NOTE} ('kept after a deferred failure')`],
  [ATOMIC, `${NOTE} ('undone')`, 'INSERT INTO late VALUES (99)'],
  [ATOMIC, 'INSERT INTO late VALUES (50)', "INSERT INTO parents VALUES (50, 'd')"],
  ['BEGIN', 'INSERT INTO late VALUES (99)', 'COMMIT', `${NOTE} ('kept after a failed commit')`],
  [
    ATOMIC,
    'PRAGMA defer_foreign_keys = ON',
    'INSERT INTO children VALUES (60, NULL)',
    "INSERT INTO parents VALUES (60, 'e')",
  ],
  ["INSERT OR FAIL INTO parents (name) VALUES ('f'), ('b'), ('g')"],
  [
    'BEGIN',
    `${NOTE} ('undone')`,
    "INSERT OR ROLLBACK INTO parents (name) VALUES ('b')",
    `${NOTE} ('kept after a rollback')`,
    'COMMIT',
  ],
  ['SAVEPOINT s', `${NOTE} ('undone')`, 'ROLLBACK TO s', `${NOTE} (random())`, 'RELEASE s'],
  [`${NOTE} ('kept before an open transaction')`, 'BEGIN', `${NOTE} ('undone')`],
  [ATOMIC, 'PRAGMA recursive_triggers = ON', 'PRAGMA table_info(notes)', `${NOTE} ('kept')`],
  [
    "INSERT INTO texts VALUES ('one two'), (hex(randomblob(4)))",
    `${NOTE} (changes()), (last_insert_rowid())`,
  ],
  ["WITH new (name) AS (VALUES ('h')) INSERT INTO parents (name) SELECT * FROM new RETURNING id"],
  ['ALTER TABLE children ADD COLUMN n DEFAULT 1', 'ANALYZE', 'UPDATE children SET n = random()'],
  ...REJECTED.map((sql) => [ATOMIC, `${NOTE} ('undone')`, sql]),
  REJECTED,
  [`${NOTE} (changes()), (last_insert_rowid()), (total_changes())`],
];

/** Returns everything that a client can see of the database, given a function that reads rows. */
export async function contentOf(
  rows: (sql: string) => Promise<readonly (readonly unknown[])[]>,
): Promise<Record<string, unknown>> {
  const schema = await rows('SELECT name, sql FROM sqlite_schema ORDER BY name');
  const content: Record<string, unknown> = { schema };
  for (const pragma of ['foreign_keys', 'recursive_triggers', 'user_version']) {
    content[pragma] = await rows(`PRAGMA ${pragma}`);
  }
  for (const table of ['notes', 'parents', 'children', 'late', 'texts', 'sqlite_sequence']) {
    const columns = await rows(`PRAGMA table_info(${table})`);
    // JSON would round large integers, and SQLite versions print reals differently.
    const values = columns
      .map(([, name]) => String(name))
      .map((name) => `iif(typeof(${name}) = 'real', ${name}, quote(${name}))`);
    content[table] = await rows(`SELECT rowid, ${values.join()} FROM ${table}`);
  }
  content['search'] = await rows("SELECT rowid FROM texts('two')");
  return content;
}
