// Tier: long

/** Runs the unmodified clients of libSQL and Turso with signed tokens, against real processes. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { Issuer } from '../../src/cluster/users/signed-tokens.suite.ts';
import { connect, type Quorlite } from '../../src/sdk/remote/index.ts';
import { until } from '../cluster/nodes.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from '../fault/cluster.ts';
import { clientOf, skip } from './clients.ts';
import { KINDS, syncClients, TABLE } from './sync-clients.ts';

const issuer = new Issuer();
let cluster: FaultCluster;
let root: Quorlite;

before(async () => {
  if (skip !== false) return;
  cluster = await FaultCluster.start((directory) => {
    const auth = join(directory, 'users.json');
    const users = [
      { username: 'root', password: 'x', perms: ['all'] },
      { username: '*', perms: ['ready', 'status'] },
    ];
    writeFileSync(auth, JSON.stringify(users));
    const key = issuer.save(join(directory, 'jwt.pem'));
    const access = ['--auth', auth, '--jwt-key', key, '--cluster-secret', 's'.repeat(32)];
    return loopbackSpecs(directory, [...STABLE_LEADER, ...access]);
  });
  root = connect({ nodes: [...cluster.urls], user: 'root', password: 'x' });
});

after(async () => {
  if (skip !== false) return;
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

async function create(name: string): Promise<void> {
  await root.databases.create(name);
  await root.database(name).execute(TABLE);
}

for (const scheme of ['http', 'ws']) {
  const use = async (at: number, token: string, sql: string): Promise<unknown> => {
    const url = `${cluster.url(at).replace('http', scheme)}/dev/${scheme}/`;
    const client = await clientOf(url, token);
    try {
      return (await client.execute(sql)).rows.length;
    } finally {
      client.close();
    }
  };

  test(`@libsql/client over ${scheme} has the rights of its token`, { skip }, async () => {
    await create(scheme);
    const token = await root.databases.token(scheme);
    for (const at of [0, 1, 2]) await use(at, token, 'INSERT INTO t (v) VALUES (1)');
    const reader = issuer.sign({ id: scheme, a: 'ro' });
    assert.equal(await use(1, reader, 'SELECT * FROM t'), 3);
    await assert.rejects(use(1, reader, 'DELETE FROM t'), /readonly|read-only/i);
    await assert.rejects(use(1, issuer.sign({ id: 'main' }), 'SELECT 1'), /permission|401/);
    await assert.rejects(use(1, issuer.sign({}), 'SELECT 1'), /names no database|401/);
    await root.databases.drop(scheme);
    await create(scheme);
    for (const at of [0, 1, 2])
      await assert.rejects(use(at, token, 'SELECT 1'), /another database|401/);
  });

  test(`@libsql/client over ${scheme} loses its transaction at expiry`, { skip }, async () => {
    const token = await root.databases.token(scheme, { expiresInMs: 4000 });
    const client = await clientOf(
      `${cluster.url(2).replace('http', scheme)}/dev/${scheme}/`,
      token,
    );
    const transaction = await client.transaction('write');
    await transaction.execute('INSERT INTO t (v) VALUES (1)');
    const refusal = await until('the expiry', () =>
      transaction.execute('SELECT 1').then(() => null, String),
    );
    assert.match(refusal, /has expired|401/);
    await assert.rejects(transaction.commit());
    client.close();
    assert.equal((await root.database(scheme).execute('DELETE FROM t')).rowsAffected, 0);
  });
}

for (const kind of KINDS) {
  test(`a replica of ${kind} follows its database, and no later one`, { skip }, async () => {
    await create(kind);
    const open = async (file: string, authToken: string) =>
      (await syncClients())[kind](
        join(cluster.directory, `${kind}-${file}.db`),
        `${cluster.url(1)}/dev/${kind}`,
        { authToken },
      );
    const writer = await open('writer', await root.databases.token(kind));
    const reader = await open('reader', await root.databases.token(kind, { readOnly: true }));
    await writer.write("INSERT INTO t VALUES (1, 'a')");
    await reader.sync();
    assert.deepEqual(await reader.rows('SELECT v FROM t'), [['a']]);
    await assert.rejects(async () => reader.write("INSERT INTO t VALUES (2, 'b')"));
    await root.databases.drop(kind);
    await create(kind);
    await assert.rejects(async () => writer.sync(), /another database/);
    await writer.close();
    await reader.close();
  });
}
