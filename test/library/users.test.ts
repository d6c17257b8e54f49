// Tier: long

/** Tests user management, in-process and over HTTP. */
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { connect, type Quorlite } from '../../src/sdk/remote/index.ts';
import { LibraryCluster } from './nodes.ts';

/** User names with characters that are special in URLs. */
const NAMES = ['a/b', '..', 'ö %41', '?&#', '*'];

async function useNames({ users }: Quorlite): Promise<void> {
  for (const name of NAMES) {
    const made = await users.add(name, { databases: { shop: ['query'] } });
    assert.deepEqual(made, {
      username: name,
      perms: [],
      databases: { shop: { perms: ['query'], tables: {} } },
      hasPassword: false,
      tokens: [],
    });
    for (const token of NAMES) await users.addToken(name, token);
    await users.removeToken(name, '..');
    const rest = NAMES.filter((token) => token !== '..');
    assert.deepEqual((await users.set(name, {})).tokens, rest);
    await assert.rejects(users.add(name), { code: 'name-taken' });
    await assert.rejects(users.removeToken(name, '..'), { message: `${name} has no token ..` });
  }
  const names = (await users.list()).map(({ username }) => username);
  assert.deepEqual(names, [...NAMES, 'root'].sort());
  for (const name of NAMES) await users.remove(name);
}

test('the library and the client manage users with special characters in names', async () => {
  await using cluster = await LibraryCluster.start(1);
  const db = cluster.node(0);
  await db.users.add('root', { password: 'secret', perms: ['all'] });
  await useNames(db);
  await using remote = connect({ nodes: cluster.urls, user: 'root', password: 'secret' });
  await useNames(remote);
});
