/** Translates the client operations of `model.ts` to SQL, and decodes their results. */
import { decodeText } from '../../src/base/pure/bytes.ts';
import type { Statement, Work } from '../../src/sqlite/request/command.ts';
import type { Steps } from './machine-kind.ts';
import { ACCOUNTS, BALANCE_AT_START, type Op, type OpResult, paddingOf } from './model.ts';

type Write = Extract<Op, { kind: 'write' | 'cas' | 'append' | 'insert' | 'transfer' }>;

const REGISTERS =
  'CREATE TABLE IF NOT EXISTS registers (key TEXT PRIMARY KEY, value INTEGER) WITHOUT ROWID';
const LISTS =
  'CREATE TABLE IF NOT EXISTS lists (position INTEGER PRIMARY KEY, key TEXT, value INTEGER)';
const IDS = 'CREATE TABLE IF NOT EXISTS ids (value INTEGER PRIMARY KEY, times INTEGER, padding)';
const ACCOUNTS_TABLE =
  'CREATE TABLE IF NOT EXISTS accounts (id INTEGER PRIMARY KEY, balance INTEGER)';
const OPEN_ACCOUNTS = `INSERT OR IGNORE INTO accounts VALUES ${Array.from(
  { length: ACCOUNTS },
  (_, id) => `(${id}, ${BALANCE_AT_START})`,
).join(', ')}`;

/** The SQL of each write. The first statement creates the table; the last determines the result. */
const SQL: Record<Write['kind'], readonly string[]> = {
  write: [
    REGISTERS,
    'INSERT INTO registers VALUES (?1, ?2) ON CONFLICT (key) DO UPDATE SET value = excluded.value',
  ],
  cas: [
    REGISTERS,
    'INSERT INTO registers SELECT ?1, ?2 ' +
      'WHERE ?3 = 0 OR EXISTS (SELECT 1 FROM registers WHERE key = ?1) ' +
      'ON CONFLICT (key) DO UPDATE SET value = excluded.value WHERE value = ?3',
  ],
  append: [LISTS, 'INSERT INTO lists (key, value) VALUES (?1, ?2)'],
  insert: [
    IDS,
    'INSERT INTO ids VALUES (?1, 1, randomblob(?2)) ' +
      'ON CONFLICT (value) DO UPDATE SET times = times + 1',
  ],
  transfer: [
    ACCOUNTS_TABLE,
    OPEN_ACCOUNTS,
    'UPDATE accounts SET balance = CASE id WHEN ?1 THEN balance - ?3 ELSE balance + ?3 END ' +
      'WHERE id IN (?1, ?2) AND ?1 <> ?2 ' +
      'AND (SELECT balance FROM accounts WHERE id = ?1) >= ?3',
  ],
};

/** Creates a blob too large for the main thread, which forces the request onto a worker thread. */
const LARGE = 'SELECT length(zeroblob(2000000))';

/** Echoes a serial number, so that the response shows which run of an operation produced it. */
const SERIAL = 'SELECT ?1';

/** Translates a write operation to SQL. `isLong` forces the request onto a worker thread. */
export function sqlOf(
  op: Op,
  { isLong, serial }: { readonly isLong: boolean; readonly serial: number },
): Work {
  if (!isWrite(op)) throw new TypeError(`${op.kind} is not a write operation`);
  const texts = isLong ? [LARGE, ...SQL[op.kind]] : SQL[op.kind];
  const statements = texts.map((sql, i): Statement => {
    const positional = i === texts.length - 1 ? parametersOf(op) : [];
    return { sql, positional, named: [] };
  });
  const first = { sql: SERIAL, positional: [BigInt(serial)], named: [] };
  return { statements: [first, ...statements], transaction: true, rows: true, format: 1 };
}

/**
 * Extracts a write's serial number from its response. The number is the result of the first
 * statement, a SELECT added by `sqlOf`. Returns null for a transaction that spans several requests,
 * because no such SELECT is added to it.
 */
export function serialOfSql(body: Uint8Array): number | null {
  return resultsOf(body)[0]?.values?.[0]?.[0] ?? null;
}

/** Yields the requests of a transaction for `op`. Its writes depend on its earlier reads. */
export function* stepsOf(op: Op): Steps {
  if (op.kind === 'transfer') {
    const { amount, from, to } = op;
    const balance = `SELECT balance FROM accounts WHERE id = ${from}`;
    const found = yield ['BEGIN', ACCOUNTS_TABLE, OPEN_ACCOUNTS, balance];
    if (numberIn(found) < amount || from === to) {
      yield ['ROLLBACK', 'DELETE FROM accounts WHERE 0'];
      return;
    }
    yield [`UPDATE accounts SET balance = balance - ${amount} WHERE id = ${from}`];
    yield [`UPDATE accounts SET balance = balance + ${amount} WHERE id = ${to}`, 'COMMIT'];
  } else if (op.kind === 'append') {
    const { key, value } = op;
    const count = `SELECT count(*) FROM lists WHERE key = '${key}'`;
    const found = yield ['BEGIN IMMEDIATE', LISTS, count];
    const isSame = `(${count}) = ${numberIn(found)}`;
    yield [`INSERT INTO lists (key, value) SELECT '${key}', ${value} WHERE ${isSame}`, 'COMMIT'];
  }
}

/** The value in the only row of the last result. */
function numberIn(body: Uint8Array): number {
  return Number(resultsOf(body).at(-1)?.values?.[0]?.[0]);
}

/** Whether the last statement changed any row; null if a statement failed. */
export function resultOfSql(body: Uint8Array): OpResult {
  const results = resultsOf(body);
  if (results.some(({ error }) => error !== undefined)) return null;
  return (results.at(-1)?.rows_affected ?? 0) > 0;
}

/** Translates a read operation to SQL. */
export function queryOf(op: Op): Work {
  const { sql, positional } = textOf(op);
  const statements = [{ sql, positional, named: [] }];
  return { statements, transaction: false, rows: true, format: 1 };
}

/** Decodes the response to the read operation `op`. A missing table counts as empty. */
export function answerOfSql(op: Op, body: Uint8Array): OpResult {
  const [result] = resultsOf(body);
  if (result?.error !== undefined && !result.error.includes('no such table')) {
    throw new Error(`A read of the workload failed: ${result.error}`);
  }
  const values = (result?.values ?? []).map(([value]) => value ?? null);
  switch (op.kind) {
    case 'list':
      return values.map(Number);
    case 'total':
      return values[0] ?? ACCOUNTS * BALANCE_AT_START;
    case 'count':
      return values[0] ?? 0;
    default:
      return values[0] ?? null;
  }
}

interface SqlResult {
  readonly error?: string;
  readonly rows_affected?: number;
  readonly values?: readonly (readonly (number | null)[])[];
}

function resultsOf(body: Uint8Array): readonly SqlResult[] {
  return JSON.parse(`[${decodeText(body)}]`) as SqlResult[];
}

function textOf(op: Op): Pick<Statement, 'sql' | 'positional'> {
  switch (op.kind) {
    case 'read':
      return { sql: 'SELECT value FROM registers WHERE key = ?1', positional: [op.key] };
    case 'list': {
      const sql = 'SELECT value FROM lists WHERE key = ?1 ORDER BY position';
      return { sql, positional: [op.key] };
    }
    case 'count':
      return { sql: 'SELECT count(*) FROM ids', positional: [] };
    default:
      return { sql: 'SELECT sum(balance) FROM accounts', positional: [] };
  }
}

function isWrite(op: Op): op is Write {
  return op.kind in SQL;
}

function parametersOf(op: Write): Statement['positional'] {
  switch (op.kind) {
    case 'write':
    case 'append':
      return [op.key, BigInt(op.value)];
    case 'cas':
      return [op.key, BigInt(op.value), BigInt(op.expect)];
    case 'insert':
      return [BigInt(op.value), BigInt(paddingOf(op.value))];
    case 'transfer':
      return [BigInt(op.from), BigInt(op.to), BigInt(op.amount)];
  }
}
