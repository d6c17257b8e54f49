import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { DEFAULTS } from '../api/options.ts';
import { Quorlite } from '../api/quorlite.ts';
import { SqlitePort } from '../api/sqlite-port.suite.ts';
import { type LibsqlClient, type LibsqlOptions, toLibsql } from './client.ts';

const NAMES = 'SELECT name FROM t ORDER BY name';

interface Opened {
  readonly client: LibsqlClient;
  readonly port: SqlitePort;
  /** Returns the names stored in the test table. */
  names(): Promise<unknown[]>;
}

async function open(options?: LibsqlOptions): Promise<Opened> {
  const port = new SqlitePort();
  const client = toLibsql(new Quorlite(port, DEFAULTS), options);
  await client.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, name TEXT UNIQUE)');
  port.requests.length = 0;
  const names = async (): Promise<unknown[]> =>
    (await client.execute(NAMES)).rows.map(({ name }) => name);
  return { client, port, names };
}

function insert(name: string): { sql: string; args: string[] } {
  return { sql: 'INSERT INTO t (name) VALUES (?)', args: [name] };
}

test('row values are accessible by position and name; the first duplicate name wins', async () => {
  const { client } = await open();
  const written = await client.execute(insert('a'));
  assert.deepEqual([written.rowsAffected, written.lastInsertRowid, written.rows], [1, 1n, []]);
  const sql = "SELECT id, name, 7 AS id, x'00ff' AS blob FROM t WHERE name = :name";
  const result = await client.execute(sql, { name: 'a' });
  assert.deepEqual(result.columns, ['id', 'name', 'id', 'blob']);
  assert.deepEqual(result.columnTypes, ['INTEGER', 'TEXT', '', '']);
  const [row] = result.rows;
  assert(row !== undefined);
  const blob = Uint8Array.of(0, 255).buffer;
  assert.deepEqual(Array.from(row), [1, 'a', 7, blob]);
  assert.deepEqual({ ...row }, { id: 1, name: 'a', blob });
  assert.deepEqual(JSON.parse(JSON.stringify(result)), {
    columns: result.columns,
    columnTypes: result.columnTypes,
    rows: [[1, 'a', 7, 'AP8=']],
    rowsAffected: result.rowsAffected,
    lastInsertRowid: result.lastInsertRowid?.toString() ?? null,
  });
});

test('values are stored as libSQL stores them', async () => {
  const { client } = await open();
  const args = [1, 1n, true, new Date(5), Uint8Array.of(1).buffer, null, 'a'];
  const types = args.map(() => 'typeof(?)').join(" || ' ' || ");
  const { rows } = await client.execute(`SELECT ${types} AS types`, args);
  assert.equal(rows[0]?.['types'], 'real integer integer real blob null text');
  const refused = client.execute('SELECT ?', [undefined as never]);
  await assert.rejects(refused, TypeError);
  for (const value of [NaN, Infinity, 2n ** 63n])
    await assert.rejects(client.execute('SELECT ?', [value]), RangeError);
});

test('intMode controls how integers are returned', async () => {
  const large = 2n ** 53n;
  const valuesOf = async (intMode: LibsqlOptions['intMode'] & string): Promise<unknown[]> => {
    const { client } = await open({ intMode });
    const transaction = await client.transaction('read');
    const inside = await transaction.execute('SELECT 1, 1.5');
    transaction.close();
    const outside = await client.execute(`SELECT ${large}`);
    return [...inside.rows, ...outside.rows].flatMap((row) => Array.from(row));
  };
  assert.deepEqual(await valuesOf('bigint'), [1n, 1.5, large]);
  assert.deepEqual(await valuesOf('string'), ['1', 1.5, `${large}`]);
  await assert.rejects(valuesOf('number'), RangeError);
});

test('batch() is atomic, and its error identifies the statement', async () => {
  const { client, names } = await open();
  const results = await client.batch([insert('a'), ['SELECT ? AS one', [1]], NAMES], 'write');
  assert.deepEqual(
    results.map(({ rows }) => rows.map((row) => ({ ...row }))),
    [[], [{ one: 1 }], [{ name: 'a' }]],
  );
  await assert.rejects(client.batch([insert('b'), insert('a')]), {
    name: 'LibsqlBatchError',
    code: 'SQLITE_ERROR',
    extendedCode: 'SQLITE_ERROR',
    statementIndex: 1,
    message: 'SQLITE_ERROR: UNIQUE constraint failed: t.name',
  });
  assert.deepEqual(await names(), ['a']);
});

test('migrate() is atomic and disables foreign key checks', async () => {
  const { client, names } = await open();
  await client.execute('CREATE TABLE other (t REFERENCES t)');
  const orphan = 'INSERT INTO other VALUES (99)';
  await assert.rejects(client.execute(orphan), /FOREIGN KEY/);
  await assert.rejects(client.migrate([insert('a'), insert('a')]), { statementIndex: 1 });
  assert.deepEqual(await names(), []);
  const results = await client.migrate([insert('a'), orphan]);
  assert.deepEqual([results.length, await names()], [2, ['a']]);
  await assert.rejects(client.execute(orphan), /FOREIGN KEY/);
});

test('a transaction can be committed, rolled back or closed, once', async () => {
  const { client, port, names } = await open();
  const transaction = await client.transaction();
  await transaction.batch([insert('a'), insert('b')]);
  await assert.rejects(transaction.batch([insert('c'), insert('a'), insert('d')]), {
    statementIndex: 1,
  });
  await transaction.executeMultiple('SAVEPOINT one');
  assert.equal(transaction.closed, false);
  await transaction.commit();
  assert.equal(transaction.closed, true);
  assert.deepEqual(port.requests[0], ['BEGIN IMMEDIATE', insert('a').sql, insert('b').sql]);
  assert.deepEqual(await names(), ['a', 'b', 'c']);
  const closed = { code: 'TRANSACTION_CLOSED' };
  await assert.rejects(transaction.execute(NAMES), closed);
  await assert.rejects(transaction.commit(), closed);
  await transaction.rollback();

  for (const end of ['rollback', 'close'] as const) {
    const other = await client.transaction();
    await other.execute(insert('e'));
    await other[end]();
    assert.equal(other.closed, true);
    assert.deepEqual(await names(), ['a', 'b', 'c']);
  }
});

test('quorlite errors are converted to libSQL error codes', async () => {
  const { client, port } = await open();
  port.failures.push(new QuorliteError('no-leader', 'leader not found'));
  await assert.rejects(client.execute(NAMES), {
    code: 'NO_LEADER',
    message: 'NO_LEADER: leader not found',
  });
  await client.sync();
  assert.equal(port.last?.level, 'linearizable');
  client.reconnect();
  client.close();
  assert.equal(client.closed, true);
});

test('a ROLLBACK statement closes its transaction', async () => {
  const { client, names } = await open();
  const closed = { code: 'TRANSACTION_CLOSED' };
  const transaction = await client.transaction();
  await transaction.batch([insert('a'), 'ROLLBACK']);
  await assert.rejects(transaction.execute(insert('b')), closed);
  await assert.rejects(transaction.commit(), closed);
  assert.deepEqual(await names(), []);
});
