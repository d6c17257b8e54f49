// Random programs for both drivers. Each step must give what it gives with the original module.

import assert from 'node:assert/strict';

import * as fc from 'fast-check';

import { IDLE_STATEMENTS_MAX } from './idle-statements.ts';

/** One call. `kind` selects it, and it uses those of the other fields that it needs. */
export interface Step {
  readonly kind: string;
  readonly sql: string;
  /** Selects one of the program's statements or iterators. */
  readonly slot: number;
  readonly given: readonly unknown[];
  readonly isOn: boolean;
}

/** One connection of a program. */
export interface Player {
  readonly calls: Readonly<Record<string, (step: Step) => unknown>>;
  /** What is compared after each step. */
  readonly state: () => unknown;
  readonly close: () => void;
}

export const SLOTS = 3;

/** Thrown by the function `fail`. It must arrive as the same object. */
export const FAILURE: object = { name: 'not even an Error' };

export const SCHEMA = `
  CREATE TABLE p(id INTEGER PRIMARY KEY, name TEXT UNIQUE, extra);
  CREATE TABLE c(p INTEGER REFERENCES p ON DELETE CASCADE, amount REAL CHECK (amount IS NOT 7));
  CREATE TABLE w(k TEXT PRIMARY KEY, v) WITHOUT ROWID;
  INSERT INTO p VALUES (1, 'one', 9007199254740993), (2, 'zwö', x'00ff'), (3, NULL, -1.5);
  INSERT INTO c VALUES (1, 1), (1, 2.5), (2, 3);
  INSERT INTO w VALUES ('a', 1), ('b', 2), ('c', 3)`;

/** `echo`, `fail` and `joined` are defined by each player. */
export const STATEMENTS: readonly string[] = `
  SELECT * FROM p
  SELECT id, name FROM p WHERE id >= ? ORDER BY id DESC
  SELECT p.name, c.*, 1 + 1, p.id AS name FROM p JOIN c ON c.p = p.id ORDER BY c.rowid
  SELECT ?, typeof(?)
  SELECT ? AS "a b", 2 AS "1", 3 AS constructor -- comment
  SELECT :a AS a, @b AS b, ? AS c
  SELECT $a, $a, ?
  SELECT ?2, ?1
  SELECT echo(?), typeof(echo(extra)) FROM p
  SELECT fail(id) FROM p
  SELECT joined(name), joined(id) FROM p WHERE id > ?
  SELECT joined(id) OVER (ORDER BY id ROWS 1 PRECEDING) FROM p
  SELECT joined(fail(id)) FROM p
  SELECT "text"
  SELECT 1; SELECT 2
  SELECT * FROM missing
  SELEKT
  INSERT INTO p(name, extra) VALUES (?, ?)
  INSERT INTO p(name) VALUES (:a) RETURNING id, name
  INSERT OR ROLLBACK INTO p VALUES (1, 'again', NULL)
  INSERT INTO c VALUES (?, ?)
  INSERT INTO c SELECT id, fail(id) FROM p
  REPLACE INTO w VALUES (?, 'new')
  UPDATE p SET extra = ? WHERE id = 1
  UPDATE w SET v = echo(:a) RETURNING *
  DELETE FROM p WHERE id = ?
  ALTER TABLE c ADD COLUMN note DEFAULT 'none'
  ALTER TABLE w RENAME COLUMN v TO value
  CREATE INDEX amounts ON c(amount)
  BEGIN
  COMMIT
  ROLLBACK
  SAVEPOINT s
  ROLLBACK TO s
  RELEASE s
  PRAGMA foreign_keys
  PRAGMA cache_size
  PRAGMA table_info(c)
  PRAGMA user_version = 5`
  .trim()
  .split(/\n */);

const VALUE = fc.oneof(
  fc.integer({ min: 0, max: 8 }),
  fc.constantFrom<unknown>(
    null,
    undefined,
    true,
    0.5,
    -0,
    NaN,
    Infinity,
    2 ** 53,
    2n,
    2n ** 53n,
    1n - 2n ** 63n,
    2n ** 63n,
    '',
    'one',
    "it's",
    'a\0b',
    '€😀',
    '\ud800',
    'ü'.repeat(17),
    'x'.repeat(70_000),
    Buffer.alloc(0),
    Buffer.alloc(40, 1),
    Uint16Array.of(1, 2, 3).subarray(1),
    new Date(0),
  ),
);

const GIVEN = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: VALUE },
    { weight: 1, arbitrary: fc.array(VALUE, { maxLength: 2 }) },
    {
      weight: 3,
      arbitrary: fc.record({ a: VALUE, b: VALUE, ':a': VALUE, 1: VALUE }, { requiredKeys: [] }),
    },
  ),
  { maxLength: 3 },
);

/** Plays `runs` random programs on both players. A kind that is listed twice is twice as likely. */
export async function comparePlayers(
  [original, ours]: readonly [() => Player, () => Player],
  { kinds, statements, runs }: { kinds: string[]; statements: readonly string[]; runs: number },
): Promise<void> {
  const step = fc.record({
    kind: fc.constantFrom(...kinds),
    sql: fc.constantFrom(...statements),
    slot: fc.nat(SLOTS - 1),
    given: GIVEN,
    isOn: fc.boolean(),
  });
  const succeeded = new Set<string>();
  const program = fc.array(step, { minLength: 1, maxLength: 60, size: 'max' });
  await fc.assert(
    fc.property(program, (steps) => {
      const players = [original(), ours()];
      for (const one of steps) {
        const [expected, found] = players.map((player) => [
          outcomeOf(() => player.calls[one.kind]?.(one)),
          outcomeOf(player.state),
        ]);
        assert.deepEqual([one, found], [one, expected]);
        if (expected?.[0]?.kind === 'value') succeeded.add(one.kind);
      }
      for (const player of players) player.close();
    }),
    { numRuns: runs },
  );
  assert.deepEqual(succeeded, new Set(kinds));
}

/** Makes the driver evict all idle statements, which the application must not notice. */
export function evictAll(database: { prepare(sql: string): unknown }): void {
  for (let count = 0; count <= IDLE_STATEMENTS_MAX; count++) database.prepare('COMMIT');
}

function outcomeOf(call: () => unknown): { kind: string; detail: unknown } {
  try {
    return { kind: 'value', detail: call() };
  } catch (error) {
    if (!(error instanceof Error)) return { kind: 'thrown', detail: error === FAILURE };
    return { kind: 'error', detail: [error.name, error.message, Object.entries(error)] };
  }
}
