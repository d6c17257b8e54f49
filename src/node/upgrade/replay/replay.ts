import { DatabaseSync } from 'node:sqlite';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { packSettings } from '../../../database/state/settings.ts';
import type { Entry, Index } from '../../../replication/raft/entry.ts';
import { decodeCommand } from './command.ts';
import { LENGTH_MAX } from './functions.ts';
import { resultCodeOf, Session } from './session.ts';

/** The log that follows a database. */
export interface Tail {
  /** The index just before the first entry. */
  readonly start: Index;
  readonly entries: readonly Entry[];
}

/** The outcome of `replay`. */
export type Replayed =
  /** `settings` has `foreign_keys` and `recursive_triggers`, packed by `packSettings`. */
  | { readonly kind: 'done'; readonly settings: number }
  /** The database is damaged, or older than the start of the log. */
  | { readonly kind: 'unusable'; readonly reason: string }
  /** The database has applied entries that the log has lost. */
  | { readonly kind: 'ahead'; readonly reason: string };

/** The row of `__quorlite_state`. The first `done` statements of entry `entry` are applied too. */
type StateRow = Partial<Record<(typeof STATE_COLUMNS)[number], bigint>>;

const STATE_COLUMNS = [
  'applied',
  'entry',
  'done',
  'last_insert_rowid',
  'changes',
  'total_changes',
  'foreign_keys',
  'recursive_triggers',
] as const;

/** Release 0.1 used `node:sqlite` with these options. */
const OPTIONS = {
  enableDoubleQuotedStringLiterals: true,
  enableForeignKeyConstraints: false,
  allowBareNamedParameters: false,
  defensive: true,
  readBigInts: true,
  limits: { length: LENGTH_MAX },
};

/** The modules of `node:sqlite` that the WebAssembly build of SQLite lacks. */
const MISSING_MODULES = /\busing\s+\W?(?:fts3|fts4|geopoly)/i;

/**
 * Applies the log to a copy of a database of release 0.1, and removes its internal table. The file
 * at `path` is then a plain SQLite database. It is not synced.
 *
 * @throws {QuorliteError} `wrong-version` if this release cannot use the database; `disk`,
 *   `disk-full`
 */
export function replay(path: string, tail: Tail): Replayed {
  if (!('setAuthorizer' in DatabaseSync.prototype)) {
    throw new QuorliteError('wrong-version', 'it needs Node 24 or newer. Start it with that once');
  }
  let database: DatabaseSync | null = null;
  try {
    database = new DatabaseSync(path, OPTIONS);
    database.exec(`PRAGMA page_size = 4096; PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY;
                   PRAGMA locking_mode = EXCLUSIVE; PRAGMA temp_store = MEMORY`);
    return apply(database, tail);
  } catch (cause) {
    const code = resultCodeOf(cause);
    if (code === null) throw cause;
    const reason = messageOf(cause);
    // SQLITE_CORRUPT, SQLITE_NOTADB and SQLITE_FULL.
    if ([11, 26].includes(code & 0xff)) return { kind: 'unusable', reason };
    throw new QuorliteError(code === 13 ? 'disk-full' : 'disk', reason, { cause });
  } finally {
    database?.close();
  }
}

function apply(database: DatabaseSync, { start, entries }: Tail): Replayed {
  // A node that was killed at its first start may not have made the table.
  database.exec(`CREATE TABLE IF NOT EXISTS __quorlite_state (${STATE_COLUMNS.join()})`);
  const state = (database.prepare('SELECT * FROM __quorlite_state').get() ?? {}) as StateRow;
  const applied = Number(state.applied ?? 0);
  const end = start + entries.length;
  const reason = `the database is at entry ${applied}, and the log has ${start + 1} to ${end}`;
  if (applied > end) return { kind: 'ahead', reason };
  if (applied < start) return { kind: 'unusable', reason };
  using session = new Session(database, {
    lastInsertRowid: state.last_insert_rowid ?? 0n,
    changes: state.changes ?? 0n,
    totalChanges: state.total_changes ?? 0n,
  });
  // Only damaged b-trees count. A constraint that uses random() may fail in a sound database.
  const problem = String(firstValue(database, 'PRAGMA quick_check(1)'));
  if (problem.startsWith('***')) return { kind: 'unusable', reason: problem };
  database.exec(`PRAGMA foreign_keys = ${state.foreign_keys ?? 0};
                 PRAGMA recursive_triggers = ${state.recursive_triggers ?? 0}`);
  for (const { index, kind, data } of entries.slice(applied - start)) {
    const command = kind === 'normal' ? decodeCommand(data) : null;
    const done = index === Number(state.entry) ? Number(state.done) : 0;
    if (command !== null) session.execute(command, done);
  }
  database.exec('DROP TABLE __quorlite_state');
  checkModules(database);
  const foreignKeys = firstValue(database, 'PRAGMA foreign_keys') === 1n || null;
  const recursiveTriggers = firstValue(database, 'PRAGMA recursive_triggers') === 1n;
  return { kind: 'done', settings: packSettings({ foreignKeys, recursiveTriggers }) };
}

function checkModules(database: DatabaseSync): void {
  const tables = database
    .prepare("SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND rootpage = 0")
    .all()
    .filter(({ sql }) => MISSING_MODULES.test(String(sql)));
  if (tables.length === 0) return;
  throw new QuorliteError(
    'wrong-version',
    'this release has no FTS3, FTS4 or Geopoly, which these tables use: ' +
      `${tables.map(({ name }) => String(name)).join(', ')}. ` +
      'Start release 0.1, and replace them, for example by FTS5 or R*Tree tables',
  );
}

function firstValue(database: DatabaseSync, sql: string): unknown {
  return Object.values(database.prepare(sql).get() ?? {})[0];
}
