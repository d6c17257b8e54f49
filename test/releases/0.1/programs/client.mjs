// Uses every method of QuorliteClient on a cluster of two nodes.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';

import { QuorliteClient, QuorliteError } from 'quorlite/client';

import { address, eventually, serve } from './lib/common.mjs';

const node = (n) =>
  serve([
    ...['--id', `n${n}`, '--data', `n${n}`, '--http', address(n), '--peer', address(4 + n)],
    ...['--join', `${address(5)},${address(6)}`, '--bootstrap-expect', '2'],
    ...['--election-timeout', '3s'],
  ]);
await using first = node(1);
await using second = node(2);
await using client = new QuorliteClient({ endpoints: [address(1)], timeoutMs: 60_000 });

await client.execute('CREATE TABLE t (id INTEGER PRIMARY KEY, value, flag BOOLEAN)');
const written = await client.execute([
  { sql: 'INSERT INTO t (value, flag) VALUES (?, ?)', params: [2n ** 63n - 1n, true] },
  { sql: 'INSERT INTO t (value) VALUES (:bytes)', params: { bytes: Uint8Array.of(1, 255) } },
  {
    sql: 'INSERT INTO t (value) VALUES (?); BAD; INSERT INTO t (value) VALUES (?)',
    params: [1.5, 'é'],
  },
]);
const change = (lastInsertId) => ({ kind: 'change', lastInsertId, rowsAffected: 1 });
const bad = { kind: 'error', message: 'near "BAD": syntax error' };
assert.deepEqual(written.results, [change(1), change(2), change(3), bad, change(4)]);
assert.ok(written.index > 0);

const undone = await client.execute(['DELETE FROM t', 'BAD', 'SELECT 1'], { transaction: true });
assert.deepEqual(
  undone.results.map(({ kind }) => kind),
  ['change', 'error'],
);

const rows = [
  [2n ** 63n - 1n, true],
  [Uint8Array.of(1, 255), null],
  [1.5, null],
  ['é', null],
];
const all = { kind: 'rows', columns: ['value', 'flag'], types: ['integer', 'boolean'], rows };
for (const level of ['strong', 'linearizable', 'weak', 'auto']) {
  assert.deepEqual((await client.query('SELECT value, flag FROM t', { level })).results, [all]);
}
await eventually(async () => {
  const read = await client.query('SELECT value, flag FROM t', {
    level: 'none',
    freshnessMs: 60_000,
  });
  assert.deepEqual(read.results, [all]);
});
const mixed = await client.request(['INSERT INTO t DEFAULT VALUES', 'SELECT count(*) FROM t']);
assert.deepEqual([mixed.results[0], mixed.results[1].rows], [change(5), [[5]]]);

await assert.rejects(
  client.query({ sql: 'SELECT ?', params: [NaN] }),
  (error) => error instanceof QuorliteError && error.code === 'invalid-request',
);
await assert.rejects(client.query('SELECT 1', { signal: AbortSignal.abort() }), {
  name: 'AbortError',
});

await eventually(() => assert.equal(client.endpoints.length, 2));
assert.match((await client.status()).store.node_id, /^n[12]$/);
const nodes = await client.nodes();
assert.deepEqual(
  nodes.map(({ id, url, peerAddress, voter }) => [id, url, peerAddress, voter]).sort(),
  [1, 2].map((n) => [`n${n}`, `http://${address(n)}`, address(4 + n), true]),
);
const verified = await client.verify();
assert.match(verified.nodes[0].hash, /^[0-9a-f]{64}$/);
assert.equal(verified.nodes[1].hash, verified.nodes[0].hash);
await eventually(async () => {
  if ((await client.leader()).id !== 'n1') await client.transferLeadership('n1');
  assert.equal((await client.leader()).id, 'n1');
});
await client.remove('n2');
await eventually(async () => assert.equal((await client.nodes()).length, 1));
client.close();
await assert.rejects(client.query('SELECT 1'), { code: 'stopping' });

// A write whose response is lost is not sent again.
let received = 0;
await using dropping = createServer((request) => (received++, request.socket.destroy()));
await once(dropping.listen(Number(process.env.PORT), '127.0.0.1'), 'listening');
await using careful = new QuorliteClient({ endpoints: [address(0)], discover: false });
await assert.rejects(careful.execute('DELETE FROM t'), { code: 'unknown-outcome' });
assert.equal(received, 1);
