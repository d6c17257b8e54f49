// Plays the random programs of src/sdk/driver/programs.suite.ts with a `better-sqlite3`.

import type Database from '../../src/sdk/better-sqlite3/index.ts';
import {
  evictAll,
  FAILURE,
  type Player,
  SCHEMA,
  SLOTS,
} from '../../src/sdk/driver/programs.suite.ts';

/** The kinds of steps. */
export const KINDS: string[] = `prepare prepare prepare prepare exec run run run get get all all
  iterate next next return return bind columns text pluck expand raw bigints defaultBigints unsafe
  pragma transaction copy`.split(/\s+/);

/** What only this driver can run. */
export const OWN_STATEMENTS: readonly string[] = [
  'SELECT * FROM pairs(?)',
  'SELECT p.id, pairs.*, pairs.rowid FROM p, pairs(p.name)',
  'SELECT * FROM pairs WHERE given > 1',
  'DELETE FROM c WHERE amount > ? RETURNING p ORDER BY amount DESC LIMIT 1',
  'UPDATE w SET k = k || ? ORDER BY k LIMIT 1 OFFSET 1',
];

function define(db: Database.Database): void {
  db.function('echo', (value) => value);
  db.function('fail', (id) => {
    // oxlint-disable-next-line typescript/only-throw-error -- applications may throw anything
    if (id === 2) throw FAILURE;
    return id;
  });
  db.aggregate<string>('joined', {
    start: () => '',
    step: (total, next) => `${total}+${next}`,
    inverse: (total, next) => `${total}-${next}`,
    result: (total) => total || null,
  });
  db.table('pairs', {
    columns: ['a', 'b'],
    parameters: ['given'],
    *rows(given) {
      yield [given, 1n];
      yield given === 3 ? [] : { b: given, a: null };
    },
  });
}

/** `Module` is the original or ours. If `logs`, what `verbose` gets is compared too. */
export function playerOf(Module: typeof Database, logs: boolean): Player {
  const logged: unknown[] = [];
  const db = new Module(':memory:', logs ? { verbose: (sql) => logged.push(sql) } : {});
  define(db.exec(SCHEMA));
  const statements = Array.from({ length: SLOTS }, () => db.prepare('SELECT * FROM p'));
  const iterators: (Iterator<unknown> | undefined)[] = [];
  const all: Iterator<unknown>[] = [];
  const at = (slot: number): Database.Statement => statements[slot] as Database.Statement;
  const calls: Player['calls'] = {
    prepare: ({ slot, sql }) => {
      const statement = db.prepare(sql);
      statements[slot] = statement;
      return [statement.reader, statement.readonly, statement.source];
    },
    exec: ({ sql }) => db.exec(sql) === db,
    run: ({ slot, given }) => at(slot).run(...given),
    get: ({ slot, given }) => at(slot).get(...given),
    all: ({ slot, given }) => at(slot).all(...given),
    iterate: ({ slot, given }) => {
      iterators[slot] = at(slot).iterate(...given);
      all.push(iterators[slot]);
    },
    next: ({ slot }) => iterators[slot]?.next(),
    return: ({ slot }) => iterators[slot]?.return?.(),
    bind: ({ slot, given }) => void at(slot).bind(...given),
    columns: ({ slot }) => at(slot).columns(),
    // Ours shows the subquery that a LIMIT has become.
    text: ({ slot }) => (at(slot).source.includes('LIMIT') ? null : String(at(slot))),
    pluck: ({ slot, isOn }) => void at(slot).pluck(isOn),
    expand: ({ slot, isOn }) => void at(slot).expand(isOn),
    raw: ({ slot, isOn }) => void at(slot).raw(isOn),
    bigints: ({ slot, isOn }) => void at(slot).safeIntegers(isOn),
    defaultBigints: ({ isOn }) => void db.defaultSafeIntegers(isOn),
    unsafe: ({ isOn }) => void db.unsafeMode(isOn),
    pragma: ({ isOn }) => db.pragma('foreign_key_list(c)', { simple: isOn }),
    transaction: ({ slot, given, sql }) =>
      db.transaction(() => [at(slot).run(...given), db.exec(sql).inTransaction])(),
    copy: () => new Module(db.serialize()).prepare('SELECT * FROM p').all(),
    evict: () => evictAll(db),
  };
  const close = (): void => {
    for (const iterator of all) iterator.return?.();
    db.close();
  };
  const state = (): unknown => [
    db.inTransaction,
    statements.map((one) => one.busy),
    logged.splice(0),
  ];
  return { calls, state, close };
}
