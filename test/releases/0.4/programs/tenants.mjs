// The client and the command line: copies, signed tokens, lists and migrations of many databases.

import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';

import { connect } from 'quorlite/client';

import { address, eventually } from './lib/common.mjs';

const key = generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' });
writeFileSync('jwt.pem', key, { mode: 0o600 });
writeFileSync('users.json', '[{"username":"server","password":"s3cret","perms":["all"]}]');
const processes = [1, 2, 3].map((n) => {
  const line = `serve --id n${n} --data n${n} --http ${address(n)} --peer ${address(3 + n)}
    --join ${[4, 5, 6].map(address).join()} --bootstrap-expect 3 --cluster-secret ${'s'.repeat(32)}
    --auth users.json --jwt-key jwt.pem --replace-after 1h --election-timeout 3s --log-level error`;
  const node = spawn('quorlite', line.split(/\s+/), { stdio: 'inherit' });
  process.on('exit', () => node.kill('SIGKILL'));
  return node;
});
const quorlite = async (line) => {
  const args = `${line} --url http://server:s3cret@${address(1)}`.split(' ');
  return (await promisify(execFile)('quorlite', args)).stdout;
};
const common = { nodes: [`http://${address(1)}`], timeoutMs: 60_000 };
const db = connect({ ...common, user: 'server', password: 's3cret' });

await eventually(() => db.databases.create('template', { copies: 3 }));
for (const name of ['tenant-ann', 'tenant-bob']) await db.databases.fork('template', name);
mkdirSync('migrations');
writeFileSync('migrations/1_note.sql', 'CREATE TABLE note (text TEXT)');
assert.deepEqual(
  await db.databases.migrate('migrations', { match: 'tenant-*', first: 'template' }),
  {
    migrated: ['template', 'tenant-ann', 'tenant-bob'],
    unchanged: [],
    failed: [],
  },
);
const [bob, ...more] = await db.databases.list({ match: 'tenant-*', after: 'tenant-ann' });
assert.deepEqual([bob.name, bob.nodes.toSorted(), more], ['tenant-bob', ['n1', 'n2', 'n3'], []]);
assert.equal((await db.cluster.placement()).teams.length, 1);
assert.equal((await db.cluster.rebalance({ dryRun: true })).lacking, 0);
assert.equal(JSON.parse(await quorlite('cluster placement --json')).nodes.length, 3);

const token = await db.databases.token('tenant-ann', { expiresInMs: 3_600_000 });
const writer = connect({ ...common, database: 'tenant-ann', token });
await writer.execute`INSERT INTO note VALUES ('Call Bob')`;
await assert.rejects(writer.database('tenant-bob').query`SELECT 1`, { code: 'unauthorized' });
const readOnly = await quorlite('database token tenant-ann --read-only --expires 1h');
const reader = connect({ ...common, database: 'tenant-ann', token: readOnly.trim() });
assert.deepEqual(await reader.query`SELECT * FROM note`, [{ text: 'Call Bob' }]);
await assert.rejects(reader.execute`DELETE FROM note`, { sqliteCode: 'SQLITE_READONLY' });

await db.databases.drop('tenant-bob');
await quorlite('database erase tenant-bob --yes');
assert.deepEqual(await db.databases.dropped(), []);

for (const client of [writer, reader, db]) await client.close();
for (const node of processes) node.kill('SIGKILL');
await Promise.all(processes.map((node) => once(node, 'exit')));
