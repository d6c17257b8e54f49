// Tier: long

import * as original from 'node:sqlite';
import { test } from 'node:test';

import {
  comparePlayers,
  evictAll,
  FAILURE,
  type Player,
  SCHEMA,
  SLOTS,
  STATEMENTS,
} from '../driver/programs.suite.ts';
import * as ours from './index.ts';

const KINDS = `prepare prepare prepare prepare exec run run run get get all all iterate next next
  return columns text bigints arrays bare unknown tag changeset copy`.split(/\s+/);

function define(db: original.DatabaseSync): void {
  db.function('echo', (value) => value);
  db.function('fail', (id) => {
    // oxlint-disable-next-line typescript/only-throw-error -- applications may throw anything
    if (id === 2) throw FAILURE;
    return id;
  });
  db.aggregate<string>('joined', {
    start: () => '',
    step: (total, next) => `${total}+${String(next)}`,
    inverse: (total, next) => `${total}-${String(next)}`,
    result: (total) => total || null,
  });
}

function playerOf({ DatabaseSync }: Pick<typeof original, 'DatabaseSync'>): Player {
  const db = new DatabaseSync(':memory:');
  db.exec(SCHEMA);
  define(db);
  const tags = db.createTagStore(2);
  const session = db.createSession({ table: 'p' });
  const statements = Array.from({ length: SLOTS }, () => db.prepare('SELECT * FROM p'));
  const iterators: (Iterator<unknown> | null)[] = [];
  // The original would finalize a dropped statement at some later time.
  const kept: unknown[] = [];
  /** What a failed or stale iterator does in the original depends on its version. */
  const use = (slot: number): original.StatementSync => {
    iterators[slot]?.return?.();
    iterators[slot] = null;
    return statements[slot] as original.StatementSync;
  };
  const calls: Player['calls'] = {
    prepare: ({ slot, sql }) => {
      kept.push(use(slot));
      statements[slot] = db.prepare(sql);
    },
    exec: ({ sql }) => db.exec(sql),
    run: ({ slot, given }) => use(slot).run(...(given as [])),
    get: ({ slot, given }) => use(slot).get(...(given as [])),
    all: ({ slot, given }) => use(slot).all(...(given as [])),
    iterate: ({ slot, given }) => {
      iterators[slot] = use(slot).iterate(...(given as []));
    },
    next: ({ slot }) => {
      try {
        return iterators[slot]?.next();
      } catch (error) {
        use(slot);
        throw error;
      }
    },
    return: ({ slot }) => iterators[slot]?.return?.(),
    columns: ({ slot }) => use(slot).columns(),
    text: ({ slot, given }) => [
      use(slot).run(...(given as [])),
      // Node 26 spells an empty BLOB in another way.
      [use(slot).sourceSQL, use(slot).expandedSQL.replaceAll('zeroblob(0)', "x''")],
    ],
    bigints: ({ slot, isOn }) => statements[slot]?.setReadBigInts(isOn),
    arrays: ({ slot, isOn }) => statements[slot]?.setReturnArrays(isOn),
    bare: ({ slot, isOn }) => use(slot).setAllowBareNamedParameters(isOn),
    unknown: ({ slot, isOn }) => use(slot).setAllowUnknownNamedParameters(isOn),
    tag: ({ given: [value], isOn }) => [
      isOn ? tags.all`SELECT ${value as null} AS a` : tags.get`SELECT count(*) FROM c`,
      tags.size,
    ],
    changeset: ({ isOn }) => {
      using other = new DatabaseSync(':memory:');
      other.exec(SCHEMA);
      const changes = isOn ? session.changeset() : session.patchset();
      const results = [other.applyChangeset(changes), other.applyChangeset(changes)];
      return [changes, results, other.prepare('SELECT quote(extra) FROM p').all()];
    },
    copy: () => {
      using other = new DatabaseSync(':memory:');
      other.deserialize(db.serialize());
      return other.prepare('SELECT name FROM p').all();
    },
    evict: () => evictAll(db),
  };
  return { calls, state: () => db.isTransaction, close: () => db.close() };
}

const PLAYERS = [() => playerOf(original), () => playerOf(ours)] as const;

// The original loses an exception if the `result` of an aggregate runs after it.
const COMPARABLE = STATEMENTS.filter((sql) => !sql.includes('joined(fail('));

test('random programs give what they give with node:sqlite', async () => {
  await comparePlayers(PLAYERS, { kinds: KINDS, statements: COMPARABLE, runs: 300 });
});

test('random programs do not notice that their statements are evicted', async () => {
  // A statement that is prepared again sees a new schema before its next step, not during it.
  const statements = COMPARABLE.filter((sql) => !/^(?:ALTER|CREATE|PRAGMA)/.test(sql));
  await comparePlayers(PLAYERS, { kinds: [...KINDS, 'evict'], statements, runs: 30 });
});
