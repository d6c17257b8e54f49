// The statements and migrations of the simulated applications, and what must hold for their tables.

import assert from 'node:assert/strict';

import { messageOf } from '../../src/base/pure/errors.ts';
import { CONFLICTS } from '../../src/programs/sidecar/file/layout.ts';
import type { Draw } from '../common/random.ts';
import { GeneratedKeys } from './generated-keys.ts';
import { Ledger } from './ledger.ts';
import type { Site } from './site.ts';

const KEYS = 6;

/** How often each row of `tally` is incremented. */
const TALLY = 3;

/** In `plain`, each of the columns `n1` to `n3` is written only by the node of that name. */
export const SCHEMA = `
  CREATE TABLE plain (id INTEGER PRIMARY KEY, born, v, w, n1, n2, n3);
  CREATE TABLE auto (id INTEGER PRIMARY KEY AUTOINCREMENT, site, v);
  CREATE TABLE pair (site, n, side, PRIMARY KEY (site, n, side)) WITHOUT ROWID;
  CREATE TABLE span (id INTEGER PRIMARY KEY, low, high, v, CHECK (low <= high));
  CREATE TABLE tally (id INTEGER PRIMARY KEY, n);
  CREATE TABLE link (plain_id NOT NULL, span_id NOT NULL);
  CREATE TABLE person (name TEXT COLLATE NOCASE PRIMARY KEY, mail UNIQUE, phone, v,
    edits DEFAULT 0);
  CREATE UNIQUE INDEX phones ON person (abs(phone)) WHERE phone > 2;
  CREATE TRIGGER counted AFTER UPDATE OF mail ON person
    BEGIN UPDATE person SET edits = edits + 1 WHERE name = NEW.name; END;
  CREATE TABLE pet (id INTEGER PRIMARY KEY, v,
    owner REFERENCES person ON DELETE CASCADE ON UPDATE CASCADE);
  CREATE TABLE page (path TEXT PRIMARY KEY, title, v, slug AS (lower(title)) UNIQUE,
    parent REFERENCES page ON UPDATE CASCADE) WITHOUT ROWID;
  CREATE TABLE guest (id INTEGER PRIMARY KEY, v);
  CREATE TABLE pass (id INTEGER PRIMARY KEY, v, holder, guest REFERENCES guest ON DELETE CASCADE);
  CREATE TABLE schema_migrations (adds PRIMARY KEY)`;

/** The applications of all sites. */
export class Application {
  readonly #ledger = new Ledger();
  readonly #keys = new GeneratedKeys();
  readonly #draw: Draw;
  readonly #inserted = new Map<Site, number>();
  #hasRebuilt = false;
  #increments = 0;
  #serial = 0;

  constructor(draw: Draw) {
    this.#draw = draw;
  }

  /** Executes a random statement. Returns it, or why it was refused. */
  write(site: Site): string {
    const kind = this.#draw.below(15);
    if (kind > 11) return this.#execute(site, `BEGIN; ${this.referring()}; COMMIT`);
    if (kind < 2) return this.#append(site);
    if (kind === 11) return this.#increment(site);
    return this.#execute(site, kind < 7 ? this.#plain(site) : this.#other(site));
  }

  /** Executes a random migration. Only one site may do that. */
  migrate(site: Site): string {
    const sql = this.migration(site);
    this.#hasRebuilt ||= sql.includes('DROP TABLE plain');
    if (sql.includes('DROP TABLE auto')) this.#keys.onRebuild(site);
    return this.#execute(site, `BEGIN; ${sql}; COMMIT`);
  }

  /** Returns a value that occurs once in the run, as an SQL literal. */
  token(): string {
    return this.#ledger.token();
  }

  /** Returns a random statement that changes rows. */
  statement(site: Site): string {
    return this.#draw.percent(50) ? this.#plain(site) : this.#other(site);
  }

  /** Returns statements on rows with generated keys, and on those that refer to them. */
  referring(): string {
    const last = '(SELECT max(id) FROM guest)';
    const pass = `INSERT INTO pass (v, holder, guest)
      SELECT ${this.token()}, v, id FROM guest WHERE id = ${last}`;
    const guest = `INSERT INTO guest (v) VALUES (${this.token()})`;
    return this.#draw.pick([
      `${guest}; ${pass}`,
      guest,
      pass,
      `DELETE FROM guest WHERE id = ${last}`,
    ]);
  }

  /** Returns a migration that only a single writer may make without an operator. */
  soleMigration(site: Site): string {
    const [draw, name, token] = [this.#draw, `y${++this.#serial}`, this.token()];
    const table = draw.pick(['one', 'two']);
    const key = draw.pick(['id INTEGER PRIMARY KEY, v', 'id, v, PRIMARY KEY (id, v)']);
    const indexes = site.rows(`SELECT name FROM sqlite_schema WHERE name GLOB 'y*'`).flat();
    return draw.pick([
      `ALTER TABLE one RENAME TO new; ALTER TABLE two RENAME TO one; ALTER TABLE new RENAME TO two`,
      `CREATE TABLE new (${key}); INSERT INTO new SELECT id, min(v) FROM ${table} GROUP BY id;
        DROP TABLE ${table}; ALTER TABLE new RENAME TO ${table}`,
      `UPDATE ${table} SET v = v || id; CREATE UNIQUE INDEX ${name} ON ${table} (v)`,
      `ALTER TABLE ${table} ADD ${name}; UPDATE ${table} SET ${name} = ${token}`,
      `CREATE TABLE x${name} (id PRIMARY KEY); INSERT INTO x${name} VALUES (${token})`,
      `INSERT INTO ${table} (id, v) SELECT max(id) + 1, min(v) FROM ${table}`,
      ...indexes.slice(0, 2).map((index) => `DROP INDEX ${String(index)}`),
    ]);
  }

  /** Returns a random migration. */
  migration(site: Site): string {
    const draw = this.#draw;
    const table = draw.pick(['plain', 'person']);
    const name = `x${++this.#serial}`;
    const alter = `ALTER TABLE ${table}`;
    const listed = `INSERT INTO schema_migrations VALUES ('k${name}')`;
    const choices = [
      `${alter} ADD ${name} DEFAULT ${draw.below(3)}`,
      `CREATE TABLE ${name} (id PRIMARY KEY); INSERT INTO ${name} VALUES (${this.#ledger.token()})`,
      rebuilt(site, 'auto', null),
      `${rebuilt(site, 'plain', [`k${name} NOT NULL`, draw.pick(['7', 'id'])])}; ${listed}`,
      `${rebuilt(site, 'plain', null)}; ${this.#plain(site)}`,
      recreated(site, draw.pick(['plain', 'auto', 'span'])),
      ...extraTables(site).map((old) =>
        draw.percent(50) ? `DROP TABLE ${old}` : `ALTER TABLE ${old} RENAME TO ${name}`,
      ),
    ];
    for (const old of columnsOf(site, table, 'x*')) {
      // Never drop a renamed column (its name ends in "r"). The sidecar cannot handle a column that
      // is renamed and then dropped before the sidecar has noticed the rename. Nor can it see the
      // rename in a table that is rebuilt.
      const isRenamed = old.endsWith('r') || (table === 'person' && draw.percent(50));
      choices.push(isRenamed ? `${alter} RENAME ${old} TO ${name}r` : `${alter} DROP ${old}`);
    }
    return draw.pick(choices);
  }

  /** Asserts that a file has a prefix of each site's transactions on `pair`. */
  checkOrder(site: Site): void {
    const sql = 'SELECT site FROM pair GROUP BY site HAVING count(*) != 2 * max(n)';
    assert.deepEqual(site.rows(sql), [], `${site.node} has a transaction in part, or out of order`);
  }

  /** Asserts that a file has the column of each migration that it lists. */
  checkMigrations(site: Site): void {
    const sql = `SELECT adds FROM schema_migrations
    EXCEPT SELECT name FROM pragma_table_info('plain')`;
    assert.deepEqual(site.rows(sql), [], `${site.node} lists a migration that it lacks`);
  }

  /** Checks files that have converged. Returns the number of values that only conflicts have. */
  checkEnd(sites: readonly [Site, ...Site[]]): number {
    const [first] = sites;
    this.#keys.check(sites);
    assert.deepEqual(first.rows('SELECT * FROM span WHERE low > high'), []);
    const strangers = 'SELECT * FROM pass JOIN guest ON guest.id = guest WHERE holder != guest.v';
    assert.deepEqual(first.rows(strangers), [], "A row refers to another node's row");
    // Right after a rebuild, no trigger tells a REPLACE from an update of all columns.
    const own = this.#hasRebuilt ? 'false' : `columns GLOB '*"n[1-3]"*'`;
    const needless = `SELECT * FROM ${CONFLICTS} WHERE table_name = 'pair' OR ${own}`;
    for (const site of sites) assert.deepEqual(site.rows(needless), []);
    const short = `SELECT id FROM tally
      WHERE n < min(${TALLY}, ${this.#increments} - ${TALLY} * id)`;
    const named = `SELECT atom FROM ${CONFLICTS}, json_tree(row)
      WHERE table_name = 'tally' AND key = 'id'`;
    const recorded = sites.flatMap((site) => site.rows(named).flat());
    for (const id of first.rows(short).flat())
      assert.ok(recorded.includes(id), `An increment of ${String(id)} is lost without a record`);
    return this.#ledger.check(sites, ['plain']);
  }

  #increment(site: Site): string {
    const id = Math.floor(this.#increments / TALLY);
    this.#increments++;
    const sql = `INSERT INTO tally VALUES (${id}, 1) ON CONFLICT DO UPDATE SET n = n + 1`;
    return this.#execute(site, sql);
  }

  #execute(site: Site, sql: string): string {
    try {
      this.#ledger.write(site, sql);
      return sql;
    } catch (error) {
      if (!messageOf(error).includes('constraint failed')) throw error;
      if (site.app.isTransaction) site.app.exec('ROLLBACK');
      return messageOf(error);
    }
  }

  #append(site: Site): string {
    const n = (this.#inserted.get(site) ?? 0) + 1;
    this.#inserted.set(site, n);
    const outcome = this.#execute(
      site,
      `INSERT INTO pair VALUES ('${site.node}', ${n}, 'left'), ('${site.node}', ${n}, 'right');
       INSERT INTO auto (site, v) VALUES ('${site.node}', ${this.#ledger.token()})`,
    );
    this.#keys.onInsert(site);
    return outcome;
  }

  #plain(site: Site): string {
    const draw = this.#draw;
    const id = draw.below(KEYS);
    const kind = draw.below(10);
    if (kind === 0) return `DELETE FROM plain WHERE id = ${id}`;
    if (kind > 3) {
      const column = draw.pick(['v', 'w', site.node, ...columnsOf(site, 'plain', 'x*')]);
      return `UPDATE plain SET ${column} = ${this.#ledger.token()} WHERE id = ${id}`;
    }
    const names = ['born', 'v', ...columnsOf(site, 'plain', 'k*')];
    const values = names.map((name) => (name.startsWith('k') ? '1' : this.#ledger.token()));
    return `INSERT OR ${kind === 1 ? 'REPLACE' : 'IGNORE'} INTO plain (id, ${names.join()})
    VALUES (${id}, ${values.join()})`;
  }

  #other(site: Site): string {
    const draw = this.#draw;
    const name = (): string => `'${'abcdeABCDE'.charAt(draw.below(10))}'`;
    const value = (): number => draw.below(KEYS);
    const policy = draw.pick(['ABORT', 'REPLACE', 'REPLACE', 'IGNORE']);
    const token = this.#ledger.token();
    return draw.pick([
      `INSERT OR ${policy} INTO person (name, mail, phone, v)
    VALUES (${name()}, ${value()}, ${value()}, ${token})`,
      `INSERT INTO person (name, mail, v) VALUES (${name()}, ${value()}, ${token})
    ON CONFLICT DO NOTHING`,
      `UPDATE OR ${policy} person SET mail = ${value()}, v = ${token} WHERE name = ${name()}`,
      `UPDATE OR ${policy} person SET name = ${name()}, phone = ${value()} WHERE name = ${name()}`,
      `DELETE FROM person WHERE name = ${name()}`,
      `REPLACE INTO pet VALUES (${value()}, ${token}, ${name()})`,
      ...['low', 'high'].map(
        (end) => `INSERT INTO span VALUES (1, 0, ${KEYS}, ${token})
          ON CONFLICT DO UPDATE SET ${end} = ${value()}, v = ${token}`,
      ),
      `INSERT INTO link SELECT ${value()}, 1 EXCEPT SELECT * FROM link`,
      `INSERT OR ${policy} INTO page (path, title, v, parent)
    VALUES (${name()}, ${name()}, ${token}, (SELECT max(path) FROM page))`,
      // No trigger logs the row that a REPLACE removes if a cascade writes to the same table.
      ...['page SET path', 'page SET parent', `OR ${policy} page SET title`].map(
        (set) => `UPDATE ${set} = ${name()}, v = ${token}
    WHERE path = (SELECT min(path) FROM page)`,
      ),
      `DELETE FROM link WHERE plain_id = ${value()}`,
      ...extraTables(site)
        .slice(0, 2)
        .map((table) => `INSERT INTO ${table} VALUES (${token})`),
      ...columnsOf(site, 'person', 'x*')
        .slice(0, 2)
        .map((one) => `UPDATE person SET ${one} = ${token} WHERE name = ${name()}`),
    ]);
  }
}

function columnsOf(site: Site, table: string, pattern: string): string[] {
  const sql = `SELECT name FROM pragma_table_info('${table}') WHERE name GLOB '${pattern}'`;
  return site.rows(sql).flat().map(String);
}

function extraTables(site: Site): string[] {
  const sql = `SELECT name FROM sqlite_schema WHERE type = 'table' AND name GLOB 'x*'`;
  return site.rows(sql).flat().map(String);
}

/** Returns SQL that rebuilds a table as Django does. `added` is a new column and its value. */
function rebuilt(site: Site, table: string, added: readonly [string, string] | null): string {
  const sql = String(site.rows(`SELECT sql FROM sqlite_schema WHERE name = '${table}'`));
  const columns = sql.slice(sql.indexOf('(') + 1, -1);
  const [column, value] = added?.map((text) => `, ${text}`) ?? ['', ''];
  return `CREATE TABLE new (${columns}${column}); INSERT INTO new SELECT *${value} FROM ${table};
    DROP TABLE ${table}; ALTER TABLE new RENAME TO ${table}`;
}

/** Returns SQL that rebuilds a table as Rails does, through a temporary one. */
function recreated(site: Site, table: string): string {
  const sql = String(site.rows(`SELECT sql FROM sqlite_schema WHERE name = '${table}'`));
  return `CREATE TEMP TABLE old AS SELECT * FROM ${table}; DROP TABLE ${table}; ${sql};
    INSERT INTO ${table} SELECT * FROM old; DROP TABLE old`;
}
