import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { test } from 'node:test';

import { Sfc32 } from '../../base/pure/prng.ts';
import { WriteBarrier } from '../../database/requests/write-barrier.ts';
import type { Change } from '../catalog/ask.ts';
import { SortedMap } from '../catalog/sorted-map.ts';
import type { CatalogTable } from '../catalog/table.ts';
import { CatalogUsers } from './catalog-users.ts';
import { Users } from './users.ts';

const TIMEOUT_MS = 1000;

/** A catalog of users, backed by an in-memory database. */
class FakeCatalog {
  readonly database = new DatabaseSync(':memory:');
  readonly users: CatalogUsers = new CatalogUsers(new Users([]), new Sfc32(1, 1), () => ({
    barrier: new WriteBarrier(),
    table: {
      change: (changes: readonly Change[]) => this.#change(changes),
    } as unknown as CatalogTable,
    catchUp: () => Promise.resolve(this.#follow()),
  }));

  /** Returns the stored document of a user. */
  documentOf(name: string): unknown {
    const row = this.database.prepare('SELECT document FROM users WHERE name = ?').get(name);
    return JSON.parse(String(row?.['document'])) as unknown;
  }

  #change(changes: readonly Change[]): Promise<{ readonly rowsAffected: number }> {
    let rowsAffected = 0;
    for (const [sql, ...values] of changes)
      rowsAffected = Number(this.database.prepare(sql).run(...(values as string[])).changes);
    return Promise.resolve({ rowsAffected });
  }

  #follow(): void {
    const [has] = this.database.prepare('SELECT name FROM sqlite_schema').all();
    const rows = has === undefined ? [] : this.database.prepare('SELECT * FROM users').all();
    this.users.follow(
      new SortedMap<string, string>().with(
        rows.map(({ name, document }) => [String(name), String(document)] as const),
      ),
    );
  }
}

test('set() changes only the given fields', async () => {
  const { users } = new FakeCatalog();
  const root = { password: 'r', perms: ['all'] };
  await users.add('root', root, TIMEOUT_MS);
  const rights = { main: { perms: ['backup'], tables: { city: ['query'] } }, shop: ['query'] };
  await users.add('ann', { password: 'a', databases: rights }, TIMEOUT_MS);
  const token = await users.addToken('ann', 'app', TIMEOUT_MS);
  assert.match(token, /^[\w-]{43}$/);
  const change = { perms: ['status'], databases: { main: { tables: { town: ['execute'] } } } };
  const changed = await users.set('ann', change, TIMEOUT_MS);
  const main = { perms: ['backup'], tables: { city: ['query'], town: ['execute'] } };
  assert.deepEqual(changed, {
    username: 'ann',
    perms: ['status'],
    databases: { main, shop: { perms: ['query'], tables: {} } },
    hasPassword: true,
    tokens: ['app'],
  });
  const less = { password: null, databases: { main: null, shop: ['execute'] } };
  assert.deepEqual(await users.set('ann', less, TIMEOUT_MS), {
    username: 'ann',
    perms: ['status'],
    databases: { shop: { perms: ['execute'], tables: {} } },
    hasPassword: false,
    tokens: ['app'],
  });
  assert.deepEqual((await users.list(TIMEOUT_MS)).length, 2);
});

test('duplicate and unknown user names and token names are refused', async () => {
  const { users } = new FakeCatalog();
  await users.add('root', { password: 'r', perms: ['all'] }, TIMEOUT_MS);
  await users.addToken('root', 'app', TIMEOUT_MS);
  await assert.rejects(users.add('root', {}, TIMEOUT_MS), { code: 'name-taken' });
  await assert.rejects(users.addToken('root', 'app', TIMEOUT_MS), { code: 'name-taken' });
  const unknown = { code: 'invalid-request', message: 'the cluster stores no user named rot' };
  await assert.rejects(users.set('rot', {}, TIMEOUT_MS), unknown);
  await assert.rejects(users.remove('rot', TIMEOUT_MS), unknown);
  await assert.rejects(users.addToken('rot', 'app', TIMEOUT_MS), unknown);
  const noToken = { code: 'invalid-request', message: 'root has no token ap' };
  await assert.rejects(users.removeToken('root', 'ap', TIMEOUT_MS), noToken);
  for (const fields of [null, { tokens: [] }, { password: '' }, { pasword: 'x' }, { perms: 'all' }])
    await assert.rejects(users.add('ann', fields, TIMEOUT_MS), { code: 'invalid-request' });
});

test('at least one user who can log in always keeps the right to manage users', async () => {
  const { users } = new FakeCatalog();
  const locked = { code: 'invalid-request', message: /^no administrator would remain/ };
  await assert.rejects(users.add('root', { perms: ['all'] }, TIMEOUT_MS), locked);
  await users.add('root', { perms: ['all'], password: 'r' }, TIMEOUT_MS);
  await assert.rejects(users.set('root', { password: null }, TIMEOUT_MS), locked);
  await users.addToken('root', 'app', TIMEOUT_MS);
  await users.set('root', { password: null }, TIMEOUT_MS);
  await assert.rejects(users.removeToken('root', 'app', TIMEOUT_MS), locked);
  await assert.rejects(users.remove('root', TIMEOUT_MS), locked);
});

test('a user with permissions unknown to this version can be removed, not changed', async () => {
  const catalog = new FakeCatalog();
  const { users } = catalog;
  await users.add('root', { perms: ['all'], password: 'r' }, TIMEOUT_MS);
  const document = { perms: ['query', 'fly'], password: 'a', tokens: [] };
  catalog.database.prepare("INSERT INTO users VALUES ('ann', ?)").run(JSON.stringify(document));
  const newer = { message: /^unknown permission "fly" of the user ann/ };
  await assert.rejects(users.set('ann', { password: 'b' }, TIMEOUT_MS), newer);
  await assert.rejects(users.addToken('ann', 'app', TIMEOUT_MS), newer);
  assert.deepEqual(catalog.documentOf('ann'), document);
  await users.remove('ann', TIMEOUT_MS);
  assert.deepEqual(
    (await users.list(TIMEOUT_MS)).map(({ username }) => username),
    ['root'],
  );
});

test('two administrators who remove each other at once do not disable authentication', async () => {
  const { users } = new FakeCatalog();
  for (const name of ['ann', 'bob'])
    await users.add(name, { password: name, perms: ['all'] }, TIMEOUT_MS);
  const outcomes = await Promise.allSettled([
    users.remove('ann', TIMEOUT_MS),
    users.remove('bob', TIMEOUT_MS),
  ]);
  assert.deepEqual(
    outcomes.map(({ status }) => status),
    ['fulfilled', 'rejected'],
  );
  const [left, ...others] = await users.list(TIMEOUT_MS);
  assert.deepEqual([left?.username, others], ['bob', []]);
  await users.add('ann', { password: 'ann', perms: ['all'] }, TIMEOUT_MS);
  const perms = { perms: ['query'] };
  await Promise.allSettled(['ann', 'bob'].map((name) => users.set(name, perms, TIMEOUT_MS)));
  const list = await users.list(TIMEOUT_MS);
  assert.equal(list.filter((user) => user.perms.includes('all')).length, 1);
});
