import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { type Access, accessOf } from './access.ts';
import { readAuthFile } from './auth-file.ts';
import { hashPassword, isPassword } from './password.ts';
import { DATABASE_PERMISSIONS, PERMISSIONS } from './permission.ts';
import { parseUser, type User } from './user.ts';
import { Users } from './users.ts';

function basic(credentials: string): string {
  return `Basic ${Buffer.from(credentials).toString('base64')}`;
}

function read(text: string): readonly User[] {
  const directory = mkdtempSync(path.join(tmpdir(), 'quorlite-auth-'));
  try {
    const file = path.join(directory, 'users.json');
    writeFileSync(file, text);
    return readAuthFile(file);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

test("readAuthFile() accepts rqlite's format and explains invalid files", () => {
  const users = read(`[
    {"username":"ann","password":"s3cret","perms":["execute","query"]},
    {"username":"*","perms":["status","ready"]}]`);
  assert.deepEqual(
    users.map(({ username, perms }) => [username, perms]),
    [
      ['ann', ['execute', 'query']],
      ['*', ['status', 'ready']],
    ],
  );
  const wrong: readonly (readonly [string, RegExp])[] = [
    ['[{"username":"a","perms":["exec"]}]', /unknown permission "exec" of the user a; expected/],
    ['[{"username":"a","perms":["status"],"db":1}]', /unknown field "db" of a user; expected/],
    ['[{"username":"a"},{"username":"a"}]', /the user a is listed twice/],
    ['[{"username":"a","password":""}]', /"password" of the user a/],
    [
      `[{"username":"a","password":"$scrypt$ln=40,r=8,p=1$AA$${'A'.repeat(43)}"}]`,
      /need too much memory/,
    ],
    ['[{"username":"a","password":"$scrypt$ln=4,r=8,p=1$AAAA$A"}]', /too short/],
    ['[{"username":"a:b"}]', /"username" must have 1/],
    [
      '[{"username":"a","databases":{"x":["status"]}}]',
      /"status" of the user a for database x; expected/,
    ],
    [
      '[{"username":"a","databases":{"x":{"tables":{"t":["load"]}}}}]',
      /table t; expected one of exec/,
    ],
    ['[]', /nobody could log in/],
    ['{}', /must contain a list/],
    ['[', /JSON/],
  ];
  for (const [text, message] of wrong)
    assert.throws(() => read(text), { code: 'configuration', message }, text);
});

test('isPassword() takes equally long for a plain, hashed or missing password', async () => {
  const hash = await hashPassword('é:x');
  assert.match(hash, /^\$scrypt\$ln=15,r=8,p=1\$[\w+/]{22}\$[\w+/]{43}$/);
  assert.ok(await isPassword('é:x', hash));
  assert.ok(await isPassword('é:x', 'é:x'));
  for (const kept of [hash, 'é:x', null]) assert.ok(!(await isPassword('e:x', kept)));
  const took = async (kept: string | null): Promise<number> => {
    const before = process.cpuUsage();
    await isPassword('wrong', kept);
    return process.cpuUsage(before).user;
  };
  let [hashed, plain, nobody] = [Infinity, Infinity, Infinity];
  for (let round = 0; round < 3; round++) {
    hashed = Math.min(hashed, await took(hash));
    plain = Math.min(plain, await took('x'));
    nobody = Math.min(nobody, await took(null));
  }
  // All three cases must take about equally long, so that timing reveals nothing about a user. A
  // tolerance of 10x is enough, because skipping the password hash would be over 100x faster.
  for (const time of [plain, nobody]) assert.ok(time > hashed / 10 && time < hashed * 10);
});

test('Users requires authentication only once a user exists', async () => {
  const users = new Users([]);
  assert.ok((await users.accessFor(basic('a:b'))).permits('all', 'main'));
  users.follow([parseUser({ username: 'ann', password: 'x:y', perms: ['query'] })]);
  assert.ok(!(await users.accessFor(null)).permits('query', 'main'));
  const access = await users.accessFor(basic('ann:x:y'));
  assert.deepEqual([access.permits('query', 'a'), access.permits('execute', 'a')], [true, false]);
  // The login is cached now, so the result is synchronous.
  assert.equal(users.accessFor(basic('ann:x:y')), access);
  for (const wrong of [basic('ann:x'), basic('bob:x:y'), basic('*:x'), basic('x'), basic('')])
    await assert.rejects(async () => users.accessFor(wrong), { code: 'unauthorized' });
  for (const wrong of ['', 'Digest x', 'Bearer x'])
    await assert.rejects(async () => users.accessFor(wrong), { code: 'unauthorized' });
  users.follow([parseUser({ username: 'ann', password: 'new' })]);
  await assert.rejects(async () => users.accessFor(basic('ann:x:y')), { code: 'unauthorized' });
});

test('Users caches a password check until the user changes', async () => {
  const ann = parseUser({ username: 'ann', password: 'a', perms: ['query'] });
  const users = new Users([]);
  users.follow([ann]);
  const logIn = async (): Promise<Access> => users.accessFor(basic('ann:a'));
  const [access] = await Promise.all(Array.from({ length: 200 }, logIn));
  assert.ok(access?.permits('query', 'main') === true);
  // Reloading an unchanged user from the catalog keeps the cached login.
  users.follow([structuredClone(ann), parseUser({ username: 'bob', password: 'b' })]);
  assert.equal(users.accessFor(basic('ann:a')), access);
  users.follow([ann, parseUser({ username: '*', perms: ['status'] })]);
  assert.ok((await users.accessFor(basic('ann:a'))).permits('status', 'main'));
  const late = users.accessFor(basic('ann:b'));
  users.follow([{ ...ann, password: 'b' }]);
  // `late` is still being checked against the old password. A new login must not reuse that check.
  const next = users.accessFor(basic('ann:b'));
  await assert.rejects(async () => late, { code: 'unauthorized' });
  assert.ok((await next).permits('query', 'main'));
  await assert.rejects(async () => users.accessFor(basic('ann:a')), { code: 'unauthorized' });
});

test('accessOf() combines permissions on the cluster, on databases and on tables', () => {
  const user = parseUser({
    username: 'a',
    perms: ['status'],
    databases: {
      shop: { perms: ['query'], tables: { Orders: ['execute'] } },
      main: { tables: { city: ['query'], log: ['execute'] } },
      crm: ['execute'],
    },
  });
  const access = accessOf(
    [user, parseUser({ username: '*', databases: { pub: ['query'] } })],
    () => null,
  );
  assert.ok(access.permits('status', 'any') && !access.permits('query', 'any'));
  assert.ok(access.permits('query', 'pub') && !access.permits('backup', 'shop'));
  assert.equal(access.rightsOn('shop', 'query'), undefined);
  assert.deepEqual(access.rightsOn('shop', 'execute'), { reads: null, writes: ['Orders'] });
  assert.deepEqual(access.rightsOn('main', 'query'), { reads: ['city'], writes: [] });
  assert.deepEqual(access.rightsOn('main', 'execute'), { reads: ['city', 'log'], writes: ['log'] });
  assert.equal(access.rightsOn('crm', 'execute'), undefined);
  assert.deepEqual(access.rightsOn('__proto__', 'query'), { reads: [], writes: [] });
  assert.ok(!access.permits('query', 'constructor'));
});

test('the "all" permission on one database grants no cluster-wide permission', () => {
  const access = accessOf([parseUser({ username: 'a', databases: { main: ['all'] } })], () => null);
  const permitted = PERMISSIONS.filter((permission) => access.permits(permission, 'main'));
  assert.deepEqual(permitted, DATABASE_PERMISSIONS);
});

test('Users throws not-ready until the users of the cluster are loaded', async () => {
  const users = new Users([]);
  users.expect();
  for (const authorization of [null, basic('a:b')]) {
    const access = await users.accessFor(authorization);
    const permitted = PERMISSIONS.filter((permission) => access.permits(permission, 'main'));
    assert.deepEqual([access.isPending, permitted], [true, ['status', 'ready']]);
  }
  users.follow([]);
  assert.ok((await users.accessFor(null)).permits('users', 'main'));
  const mixed = new Users([parseUser({ username: 'root', password: 'r', perms: ['all'] })]);
  mixed.expect();
  assert.ok((await mixed.accessFor(basic('root:r'))).permits('users', 'main'));
  for (const authorization of [basic('ann:a'), 'Bearer x'])
    await assert.rejects(async () => mixed.accessFor(authorization), { code: 'not-ready' });
  mixed.follow([]);
  await assert.rejects(async () => mixed.accessFor(basic('ann:a')), { code: 'unauthorized' });
});

test('accessFor() rejects a header with many spaces in linear time', () => {
  const users = new Users([parseUser({ username: 'ann', password: 'secret' })]);
  // If parsing took quadratic time, this header would take many minutes.
  assert.throws(() => users.accessFor(`a${' '.repeat(2_000_000)}b c`), /Basic or Bearer/);
});

test('Users caches one login for all spellings of the same credentials', async () => {
  const tokens = [{ name: 'a', hash: createHash('sha256').update('t').digest('hex') }];
  const users = new Users([parseUser({ username: 'ann', password: 'a', tokens })]);
  const access = await users.accessFor(basic('ann:a'));
  // These headers differ only in trailing spaces, so they must share one cache entry. Otherwise
  // they would fill the cache and evict the password login above.
  for (let spaces = 0; spaces < 5000; spaces++)
    await users.accessFor(`Bearer t${' '.repeat(spaces)}`);
  assert.equal(users.accessFor(basic('ann:a')), access);
  assert.equal(users.accessFor(basic('ann:a').replace('Basic ', 'bASIC  !!')), access);
});
