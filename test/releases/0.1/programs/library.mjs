// Runs a cluster of two nodes in this process, and uses every method of a node.

import assert from 'node:assert/strict';
import { resolve } from 'node:path';

import { address, eventually } from './lib/common.mjs';

process.env.TZ = 'UTC';
const { openNode, QuorliteError, silentLogger } = await import('quorlite');

const open = (n) =>
  openNode({
    directory: resolve(`n${n}`),
    id: `n${n}`,
    peerAddress: address(n),
    peerAdvertise: null,
    clientAddress: `client-${n}:80`,
    join: [address(1), address(2)],
    bootstrapExpect: 2,
    clusterSecret: 'secret',
    electionTimeoutMs: 3000,
    heartbeatIntervalMs: 100,
    readWorkers: 1,
    compactBytes: 1 << 20,
    trailingBytes: 0,
    syncDelayMs: 0,
    logger: silentLogger,
  });
const timeoutMs = 60_000;
const request = (sql, positional = [], named = []) => {
  const statements = [{ sql, positional, named }];
  return { statements, transaction: false, format: 1, timeoutMs, forward: true };
};
const READ = { level: 'linearizable', statementTimeoutMs: 0, freshnessMs: 0 };
const resultsOf = ({ body }) => JSON.parse(`[${Buffer.from(body)}]`);

const first = await open(1);
const { database } = first;
const execute = (...given) => database.execute({ ...request(...given), rows: false });
assert.deepEqual([first.id, first.peerAddress, database.leader()], ['n1', address(1), null]);
assert.deepEqual(database.readiness(), { leader: null, store: false, caughtUp: false });
await assert.rejects(
  execute('SELECT 1'),
  (error) => error instanceof QuorliteError && error.code === 'not-ready',
);
await assert.rejects(open(1), { code: 'locked' });

const second = await open(2);
await eventually(() => execute('CREATE TABLE IF NOT EXISTS t (value)'));
const written = await execute('INSERT INTO t VALUES (?); INSERT INTO t VALUES (?)', [7n, 1.5]);
assert.deepEqual(Object.keys(written), ['body', 'index', 'servedBy']);
assert.deepEqual(
  resultsOf(written),
  [1, 2].map((id) => ({ last_insert_id: id, rows_affected: 1 })),
);
await execute('INSERT INTO t VALUES (:bytes)', [], [['bytes', Uint8Array.of(1, 2)]]);

await eventually(() => second.database.caughtUp(timeoutMs));
const query = (format) => second.database.query({ ...request('SELECT * FROM t'), ...READ, format });
assert.deepEqual(resultsOf(await query(1))[0].values, [[7], [1.5], ['AQI=']]);
assert.deepEqual(resultsOf(await query(1 + 512 + 1024))[0].rows.at(-1), { value: [1, 2] });

const nodes = await database.nodes(timeoutMs);
assert.deepEqual(
  nodes.map(({ id, clientAddress, voter, reachable }) => [id, clientAddress, voter, reachable]),
  [1, 2].map((n) => [`n${n}`, `client-${n}:80`, true, true]),
);
const { nodes: hashes } = await database.verify(timeoutMs);
assert.match(hashes[0].hash, /^[0-9a-f]{64}$/);
assert.equal(hashes[1].hash, hashes[0].hash);
assert.equal(typeof (await database.compact()), 'boolean');

await eventually(async () => {
  if (database.leader().id !== 'n1') await database.transferLeadership('n1', timeoutMs);
  assert.equal(database.status().role, 'leader');
});
const status = database.status();
assert.match(status.sqliteVersion, /^3\./);
assert.ok(status.compileOptions.includes('ENABLE_FTS5'));
assert.ok(status.appliedIndex >= written.index && status.databaseBytes > 0);
await assert.rejects(
  second.database.execute({ ...request('DELETE FROM t'), rows: false, forward: false }),
  { code: 'not-leader' },
);

await database.remove('n2', timeoutMs);
assert.equal((await second.stopped).code, 'not-member');
await second.stop();
await first.stop();
assert.deepEqual([await first.stopped, first.isStuck()], [null, false]);
await assert.rejects(execute('SELECT 1'), { code: 'stopping' });
