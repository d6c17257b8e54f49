// Folders as migration tools and people lay them out. Each meets a table `t` that has a row.

/** The contents of a folder, by path. */
export type Files = Readonly<Record<string, string>>;

const UP = 'CREATE TABLE IF NOT EXISTS t (a);';
const DOWN = 'DROP TABLE IF EXISTS t;';
const ADD = 'ALTER TABLE t ADD b;';
const RAISE = 'UPDATE t SET a = a + 1;';
const LOWER = 'UPDATE t SET a = a - 1;';
const REMOVE = 'ALTER TABLE t DROP COLUMN b;';
const OLD = 'CREATE TABLE old (a);';
const REBUILD = `CREATE TABLE old AS SELECT a FROM t; ${DOWN} ALTER TABLE old RENAME TO t;`;

const SECTION = /has a "down" section/;
const SCRIPT = /an undo script/;
const ORDER = /sorts before/;
const HEADING = /1_a\.sql also runs the SQL after/;
const SAME_NUMBER = /same number/;
const SKIPPED = /would be skipped/;

const one = (...lines: string[]): Files => ({ '1_a.sql': lines.join('\n') });
// These statements drop nothing, so only the comments or names give them away.
const sections = (up: string, down: string): Files => one(up, RAISE, down, LOWER);
const pair = (up: string, down: string): Files => ({ [up]: RAISE, [down]: LOWER });

const journalOf = (...tags: string[]): Files => ({
  'meta/_journal.json': JSON.stringify({ entries: tags.map((tag) => ({ tag })) }),
});

/** The lines that begin the two sections of a file. */
const MARKERS = [
  ['-- migrate:up', '-- migrate:down'],
  ['-- +goose Up', '-- +goose Down'],
  ['-- +migrate Up', '-- +migrate Down'],
  ['-- !Ups', '-- !Downs'],
  ['-- Up', '-- Down'],
  ['-- Up Migration', '-- Down Migration'],
] as const;

/** Folders that are refused, with the message. */
export const REFUSED: readonly (readonly [string, Files, RegExp])[] = [
  ['goose', sections('-- +goose Up', '-- +goose Down\n-- +goose StatementBegin'), SECTION],
  ['dbmate', sections('-- migrate:up', '-- migrate:down transaction:false'), SECTION],
  [
    'dbmate without a semicolon',
    one('-- migrate:up', 'SELECT 1', '-- migrate:down', LOWER),
    SECTION,
  ],
  ['sql-migrate', sections('-- +migrate Up', '-- +migrate Down notransaction'), SECTION],
  ['npm sqlite', sections('-----\n-- Up\n-----', '-----\n-- Down\n-----'), SECTION],
  ['npm sqlite with a remark', sections('-- Up: raise', '-- Down: lower them again'), SECTION],
  ['node-pg-migrate', sections('-- Up Migration', '-- Down Migration'), SECTION],
  ['MyBatis', sections('-- // raise', '-- //@UNDO\n-- Lower it.'), SECTION],
  ['Play', sections('-- !Ups', '-- !Downs'), SECTION],
  ['older Play', sections('# --- !Ups', '# --- !Downs'), SECTION],
  ['tern', sections('', '---- create above / drop below ----'), SECTION],
  ['an Atlas archive', sections('-- atlas:txtar\n-- migration.sql --', '-- down.sql --'), SECTION],
  ['a down section at the top', one('-- down', DOWN, '-- up', UP), SECTION],
  ['a marker in a block comment', sections('', '/*\n-- migrate:down\n*/'), SECTION],
  ['a file that is only a down section', one('-- Down Migration', DOWN), SECTION],
  ['an empty up section', one('-- Up', '-- Down', DOWN), SECTION],
  ['npm sqlite without its first heading', one(ADD, '-- Down', '-- Remove b', REBUILD), SECTION],
  [
    'a down section with a PRAGMA',
    one(RAISE, '-- migrate:down', 'PRAGMA user_version = 0'),
    SECTION,
  ],
  ...MARKERS.flatMap(([up, down]) =>
    ['-- up migration.', '-- up migration', '-- forward', `${up} above`, `-- ${DOWN}`].map(
      (line) =>
        [
          `"${down}" before "${line}"`,
          sections(up, `${down}\n-- Reverts the\n${line}`),
          SECTION,
        ] as const,
    ),
  ),
  ["another tool's up marker", sections('-- +goose Up', '-- +goose Down\n-- Up'), SECTION],
  ['Flyway with undo', pair('V1__raise.sql', 'U1__lower.sql'), SCRIPT],
  ['Postgrator', pair('001.do.raise.sql', '001.undo.lower.sql'), SCRIPT],
  ['db-migrate', pair('20240101120000-a-up.sql', '20240101120000-a-down.sql'), SCRIPT],
  ['such a pair with underscores', pair('1_a_up.sql', '1_a_down.sql'), SCRIPT],
  ['sql-migrations', pair('1415860098827_up_a.sql', '1415860098827_down_a.sql'), SCRIPT],
  ['yoyo', pair('0001.a.sql', '0001.a.rollback.sql'), SCRIPT],
  ['one migration of Diesel', pair('up.sql', 'down.sql'), SCRIPT],
  ["Explorer's copy", { '1_a.sql': RAISE, '1_a - Copy.sql': RAISE }, /a copy of 1_a\.sql/],
  ["Finder's copy", { '1_a.sql': RAISE, '1_a copy 2.sql': RAISE }, /a copy of 1_a\.sql/],
  ['Flyway with a baseline', pair('V1__a.sql', 'B2__b.sql'), /a baseline.*V1__a\.sql/],
  [
    'yoyo with a later dependency',
    { 'a.sql': `-- depends: b\n${ADD}`, 'b.sql': UP },
    /depends on b\.sql/,
  ],
  ['Diesel', pair('2024-01-01-120000_a/up.sql', '2024-01-01-120000_a/down.sql'), SKIPPED],
  ['Sqitch', { ...pair('deploy/a.sql', 'revert/a.sql'), 'sqitch.plan': 'a' }, SKIPPED],
  ["the parent of Prisma's folder", { 'migrations/1_a/migration.sql': UP }, SKIPPED],
  ['Knex', { '20240101120000_a.js': '' }, SKIPPED],
  ['a hidden extension', { '1_a.sql.txt': UP }, SKIPPED],
  ['a comment that ends in a carriage return', one(`-- raise\r${RAISE}\r`), /carriage return/],
  ['two such comments', one(`-- raise\r-- all\r${RAISE}\r`), /carriage return/],
];

/** Folders that add 1 to the row, and the warning if they get one. */
export const APPLIED: readonly (readonly [string, Files, RegExp?])[] = [
  ['golang-migrate and sqlx', pair('000001_a.up.sql', '000001_a.down.sql')],
  ['Prisma', { ...pair('1_a/migration.sql', '1_a/down.sql'), 'migration_lock.toml': '' }],
  [
    'drizzle-kit',
    {
      '0000_reverse_flash.sql': `${UP}--> statement-breakpoint\n${RAISE}`,
      'meta/0000_snapshot.json': '',
    },
  ],
  [
    'drizzle-kit 1',
    { '20240101120000_a/migration.sql': RAISE, '20240101120000_a/snapshot.json': '' },
  ],
  ['Atlas and Supabase', { '20240101120000_a.sql': RAISE, 'atlas.sum': '' }],
  ['Wrangler', { '0001_a.sql': `-- Migration number: 0001\n${RAISE}` }],
  ['Flyway', { 'V1.0__a.sql': UP, 'V1.2__b.sql': ADD, 'V1.10__c.sql': RAISE }],
  ['refinery', { 'U1__a.sql': OLD + RAISE, 'U2__b.sql': 'DROP TABLE old' }],
  [
    'Liquibase',
    one(
      '--liquibase formatted sql',
      UP,
      `--rollback ${DOWN}`,
      ADD,
      '--rollback empty',
      '--changeset me:3',
      RAISE,
    ),
  ],
  ['an empty down section', one('-- Up', RAISE, '-- Down', `-- ${LOWER}`)],
  [
    'notes on undoing',
    one('-- Rollback:', '-- by hand', UP, '-- Rollback:', `-- ${DOWN}`, RAISE),
    HEADING,
  ],
  [
    'prose',
    one(
      '-- set up',
      UP,
      '-- scale down the prices',
      RAISE,
      '-- round down',
      ADD,
      '-- Undo log',
      OLD,
    ),
  ],
  ['a ROLLBACK that is a comment', one('BEGIN;', RAISE, '-- ROLLBACK;', 'COMMIT;')],
  [
    'a heading that names a feature',
    one(RAISE, '-- Undo', 'CREATE TABLE old (undo_step)'),
    HEADING,
  ],
  ['prose in both directions', one('-- round up', UP, '-- round down', RAISE)],
  ['a heading in a string', one("SELECT '\n-- migrate:down\n';", RAISE)],
  ['a comment on a column', one('CREATE TABLE votes (\n-- up\na,\n-- down\nb);', RAISE)],
  [
    'ordinary names',
    {
      '003_add_undo_table.sql': OLD,
      '0004_drop_down_menu.sql': 'DROP TABLE old',
      '5_scale_up.sql': UP,
      '6_scale_down.sql': RAISE,
    },
  ],
  [
    'an intended rollback',
    { '1_a.sql': OLD + RAISE, '2_a_rollback.sql': '-- Rollback\nDROP TABLE old' },
  ],
  [
    'a first file that drops an absent table',
    { '1_drop.sql': 'DROP TABLE IF EXISTS old', '1_schema.sql': OLD + RAISE },
    SAME_NUMBER,
  ],
  [
    'an index that is replaced',
    { '2_drop.sql': 'DROP INDEX IF EXISTS i', '2_new.sql': `CREATE INDEX i ON t (a); ${RAISE}` },
    SAME_NUMBER,
  ],
  ['a prefix of two words', { 'app_db_1.sql': OLD + RAISE, 'app_db_2.sql': 'DROP TABLE old' }],
  [
    'ISO timestamps',
    { '2024-01-01T10-00_a.sql': OLD + RAISE, '2024-01-01T11-00_b.sql': 'DROP TABLE old' },
  ],
  ['a note at the top', one('-- Down:', '-- not possible', RAISE)],
  ['a note before a rebuild', one(RAISE, '-- Rollback: restore a backup', REBUILD), HEADING],
  ['a safety copy', one('CREATE TABLE s AS SELECT * FROM t;', RAISE, '-- tidy', 'DROP TABLE s')],
  [
    'a temporary table as an assertion',
    one(
      'CREATE TEMP TABLE s (n CHECK (n));',
      'INSERT INTO s VALUES (1);',
      '--',
      'DROP TABLE s;',
      RAISE,
    ),
  ],
  ['letters', { 'a.sql': OLD + RAISE, 'b.sql': 'DROP TABLE old' }],
  ['numbers with letters', { '1a_x.sql': OLD + RAISE, '1b_y.sql': 'DROP TABLE old' }],
  ['two series', { 'schema_1.sql': UP, 'schema_2.sql': ADD, 'seed_1.sql': RAISE }],
  [
    'a scratch table',
    one(
      'CREATE TABLE s AS SELECT a + 1 AS a FROM t;',
      'UPDATE t SET a = (SELECT a FROM s);',
      '-- tidy',
      'DROP TABLE s',
    ),
  ],
  ['a scratch index', one('CREATE INDEX i ON t (a);', RAISE, '-- tidy', 'DROP INDEX i')],
  [
    'a table as an assertion',
    one(
      'CREATE TABLE s (n CHECK (n = 1));',
      'INSERT INTO s SELECT count(*) FROM t;',
      '-- tidy',
      'DROP TABLE s;',
      RAISE,
    ),
  ],
  [
    'a rebuild',
    one(
      UP,
      OLD,
      'INSERT INTO old SELECT a + 1 FROM t;',
      '-- swap',
      DOWN,
      'ALTER TABLE old RENAME TO t',
    ),
  ],
  [
    "editors' files",
    { '1.SQL': RAISE, '1.SQL~': RAISE, '1.SQL.bak': RAISE, '#1.SQL#': RAISE, '._1.SQL': '\0' },
  ],
  ['SQL in a subfolder', pair('1_a.sql', '2_b/up.sql'), /skip 2_b.up\.sql/],
  ['a migration in Go', pair('1_a.sql', '2_b.go'), /skip 2_b\.go/],
  ['a number used twice', { '1_a.sql': UP, '1_scale_down.sql': RAISE }, SAME_NUMBER],
  ['a file without a number', { '1_a.sql': UP, 'seed.sql': RAISE }, /seed\.sql has no number/],
  [
    'steps that share a number',
    {
      '002_a_stage.sql': 'CREATE TABLE old AS SELECT a + 1 AS a FROM t',
      '002_b_fill.sql': 'UPDATE t SET a = (SELECT a FROM old)',
      '002_c_cleanup.sql': 'DROP TABLE old',
    },
    SAME_NUMBER,
  ],
  [
    'steps that share a day',
    {
      '2024-05-01_import_users.sql': 'INSERT INTO t VALUES (2)',
      '2024-05-01_remove_duplicates.sql': 'DELETE FROM t WHERE a = 1',
    },
    SAME_NUMBER,
  ],
  ...['-- Down migration:\n-- none', '-- Down\n-- none', '-- Up: drop b\n-- Down: none'].map(
    (header) =>
      [
        `the header ${JSON.stringify(header)}`,
        { '0_b.sql': ADD, ...one(header, REMOVE, RAISE) },
      ] as const,
  ),
  [
    'such a note on a later statement',
    one(ADD, RAISE, '-- Down migration:', '-- none', REMOVE),
    HEADING,
  ],
  ['prose that wraps', one(UP, '-- This has no', '-- down migration', RAISE), HEADING],
  ['prose that begins with the directions', one('-- Up to date', UP, '-- Down payments', RAISE)],
  ['remarks beside statements', one(`${UP} -- Up`, `${ADD} -- Down`, RAISE)],
  ['a step that reverses', one(UP, '-- Step 2: Reverse', RAISE)],
  ['an unknown heading', one(UP, '/* == ROLLBACK == */', RAISE), HEADING],
  ['a table that is made and dropped', one(OLD, RAISE, '-- No longer needed', 'DROP TABLE old')],
  ['a carriage return in prose', one('-- pasted\rtext', RAISE)],
  ...MARKERS.map(
    ([up, down]) => [`empty sections of "${down}"`, one(up, UP, down, up, RAISE, down)] as const,
  ),
  ['an empty down section first', one('-- migrate:down', '-- migrate:up', RAISE)],
  ['an empty down section in a transaction', one('BEGIN;', RAISE, '-- +goose Down', 'COMMIT;')],
  ['a down section that is a comment', one(UP, '-- Down', `-- ${DOWN}`, RAISE), HEADING],
  [
    'a first file that drops a present table',
    { '0_drop.sql': DOWN, '0_schema.sql': 'CREATE TABLE t AS SELECT 2 AS a' },
    SAME_NUMBER,
  ],
  [
    'a cleanup without a number',
    { '1_a.sql': OLD + RAISE, 'tidy.sql': 'DROP TABLE old' },
    /no number/,
  ],
  ['a teardown', { '1_tear_up.sql': OLD + RAISE, '2_tear_down.sql': 'DROP TABLE old' }],
  ['a feature named undo', { '1_editor.sql': UP, '1_editor_undo.sql': RAISE }, SAME_NUMBER],
  ['a step that copies', { '1 users.sql': UP, '1 users copy.sql': RAISE }, SAME_NUMBER],
  [
    'a step that is repeated',
    { '1_a.sql': UP, '1_a_again.sql': UP, '2_b.sql': RAISE },
    SAME_NUMBER,
  ],
  [
    'refinery with a first file that drops',
    { 'U1__a.sql': 'DROP TABLE IF EXISTS old', 'V2__b.sql': RAISE },
  ],
  [
    "Flyway's versions, and then its repeatable files",
    {
      'V1__a.sql': 'UPDATE t SET a = 10',
      'V1_1__b.sql': 'UPDATE t SET a = 11 WHERE a = 10',
      'V1.2__c.sql': 'UPDATE t SET a = 12 WHERE a = 11',
      'R__d.sql': 'UPDATE t SET a = 2 WHERE a = 12',
    },
    /R__d\.sql has no number/,
  ],
  ['prefixes in both cases', { 'v1_a.sql': UP, 'V2_b.sql': RAISE }, ORDER],
  ['timestamps of two lengths', { '20240101120000_a.sql': UP, '20240102_b.sql': RAISE }, ORDER],
  ['a number in a title', { '1_2024_prices.sql': UP, '1_users.sql': RAISE }, ORDER],
  [
    "Sqitch's deploy folder",
    { 'users.sql': UP, 'posts.sql': `-- requires: users\n${RAISE}` },
    ORDER,
  ],
  ["drizzle-kit's journal", { '0000_a.sql': RAISE, ...journalOf('0000_a', '0001_missing') }],
  [
    'a file outside that journal',
    { '0000_a.sql': UP, '0001_b.sql': RAISE, ...journalOf('0000_a') },
    /_journal\.json does not list 0001_b\.sql\. /,
  ],
  ...['<<<<<<< HEAD', 'null', '{"entries":[null]}'].map(
    (text) => [`the journal ${text}`, { '0000_a.sql': RAISE, 'meta/_journal.json': text }] as const,
  ),
];
