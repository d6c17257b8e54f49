// Tier: long

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, test } from 'node:test';

import { credentials, status } from '@grpc/grpc-js';

import { Authority, CertificateFolder } from '../../src/base/net/certificates.suite.ts';
import { findFreePorts, isPortFree } from '../../src/base/net/free-ports.ts';
import { open } from '../../src/index.ts';
import { LibraryCluster } from '../library/nodes.ts';
import { METHOD, one } from './calls.ts';
import { ReflectionClient } from './reflection-client.ts';

const folder = new CertificateFolder();
const authority = new Authority('test');
const issued = authority.issue({ commonName: 'node', names: ['localhost'] });
const users = [
  { username: 'reader', password: 'x', databases: { main: { tables: { city: ['query'] } } } },
  {
    username: 'writer',
    password: 'x',
    databases: { main: { tables: { city: ['query', 'execute'] } } },
  },
];
const [port = 0, otherPort = 0] = await findFreePorts(2);
const tls = {
  ...folder.pair('node', issued),
  ca: folder.write('ca', authority.cert),
  verifyClient: true,
};
// Only the first node serves gRPC, also when test/relay adds others.
const secret = 'the secret of this test cluster';
const cluster = await LibraryCluster.start(1, { secret });
await cluster.node(0).close();
const db = await cluster.open(0, {
  secret,
  auth: folder.write('users.json', JSON.stringify(users)),
  http: { listen: '127.0.0.1:0', tls, bodyBytesMax: 4096 },
  grpc: { listen: `127.0.0.1:${port}` },
});
cluster.nodes[0] = db;
await db.databases.list();
await db.execute`CREATE TABLE city (a)`;
await db.execute`CREATE TABLE secret AS SELECT 'hidden' AS a`;
const ca = Buffer.from(authority.cert);
const client = new ReflectionClient(
  `localhost:${port}`,
  credentials.createSsl(ca, Buffer.from(issued.key), Buffer.from(issued.cert)),
);
after(async () => {
  client[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

/** Only the leader answers ReSqlite's methods. Under test/relay, this node refers to it. */
const REFERRED = cluster.nodes.length > 1 ? ['command', 'read', 'send'] : [];

/** Returns the methods in `names` that this node answers itself. */
function served(names: string): string {
  return names
    .split(' ')
    .filter((name) => !REFERRED.includes(name))
    .join(' ');
}

function as(user: string, password = 'x'): Record<string, string> {
  return { authorization: `Basic ${btoa(`${user}:${password}`)}` };
}

/** Sends `sql` through each gRPC method and returns the names of those that succeed. */
async function allowed(sql: string, fields: Record<string, string>): Promise<string> {
  const ways = {
    execute: [METHOD.execute, one(sql)],
    query: [METHOD.query, one(sql)],
    batch: [METHOD.batch, { statements: [{ sql }], atomic: true }],
    transaction: [METHOD.transaction, one(sql), one('COMMIT')],
    command: [METHOD.command, { command: sql }],
    read: [METHOD.command, { query: sql }],
    send: [METHOD.send, { query: sql }],
  } as const;
  const names: string[] = [];
  for (const [name, [method, ...requests]] of Object.entries(ways)) {
    const call = await client.open(method, fields);
    for (const request of requests) call.write(request);
    const code = await call
      .end()
      .toArray()
      .then(
        ([first]: { responseStatus?: status }[]) => first?.responseStatus ?? status.OK,
        (error: unknown) => (error as { code: status }).code,
      );
    if (code === status.FAILED_PRECONDITION && REFERRED.includes(name)) continue;
    if (code === status.OK) names.push(name);
    else assert.ok(code === status.UNAUTHENTICATED || code === status.ABORTED, `${name}: ${code}`);
  }
  return names.join(' ');
}

test('every method checks users, permissions and rights on tables', async () => {
  const [select, insert] = ['SELECT * FROM city', 'INSERT INTO city VALUES (1)'];
  for (const stranger of [{}, as('reader', 'wrong'), { ...as('writer'), 'quorlite-database': 'b' }])
    assert.equal(await allowed(select, stranger), '');
  assert.equal(await allowed(select, as('reader')), served('query batch transaction read send'));
  assert.equal(await allowed(insert, as('reader')), '');
  assert.equal(
    await allowed(insert, as('writer')),
    served('execute batch transaction command send'),
  );
  assert.equal(await allowed('SELECT * FROM secret', as('reader')), '');
  assert.equal(await allowed('SELECT * FROM secret', as('writer')), '');
  assert.equal(await allowed('DELETE FROM secret', as('writer')), '');
  await assert.rejects(client.call(METHOD.changes, {}, as('reader')), /on the whole database/);
});

test('gRPC uses the same TLS settings, size limit and origin check as HTTP', async () => {
  for (const security of [credentials.createInsecure(), credentials.createSsl(ca)]) {
    using stranger = new ReflectionClient(`localhost:${port}`, security);
    await assert.rejects(stranger.list(), { code: status.UNAVAILABLE });
  }
  await assert.rejects(client.call(METHOD.query, one('SELECT 1'.padEnd(5000)), as('reader')), {
    code: status.RESOURCE_EXHAUSTED,
  });
  await assert.rejects(client.call(METHOD.check, {}, { origin: 'https://example.com' }), {
    code: status.PERMISSION_DENIED,
  });
});

test('open() refuses an unprotected or occupied address, and leaves nothing open', async () => {
  const common = { directory: `${folder.path}/other`, http: { listen: `127.0.0.1:${otherPort}` } };
  await assert.rejects(open({ ...common, grpc: { listen: '0.0.0.0:1' } }), /grpc\.advertise/);
  await assert.rejects(open({ ...common, grpc: { listen: '10.0.0.1:1' } }), /grpc\.allowAnonymous/);
  await assert.rejects(
    open({ ...common, grpc: { listen: `127.0.0.1:${port}` } }),
    /another process uses this port/,
  );
  assert.ok(await isPortFree(otherPort));
});

test('a node loads the gRPC packages only when it serves gRPC', () => {
  const program = `
    const { open } = await import(${JSON.stringify(import.meta.resolve('../../src/index.ts'))});
    const { cache } = (await import('node:module')).createRequire(process.execPath);
    for (const server of ['http', 'grpc']) {
      await (await open({ directory: 'lazy', [server]: { listen: '127.0.0.1:0' } })).close();
      process.stdout.write(Object.keys(cache).some((file) => file.includes('@grpc')) + ' ');
    }`;
  const options = { cwd: folder.path, encoding: 'utf8' } as const;
  assert.equal(
    execFileSync(process.execPath, [folder.write('lazy.mjs', program)], options),
    'false true ',
  );
});
