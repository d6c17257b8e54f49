import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';

import { PERMISSIONS } from './permission.ts';
import { Issuer } from './signed-tokens.suite.ts';
import { SignedTokens } from './signed-tokens.ts';
import { readTokenKeys, type TokenKeys } from './token-keys.ts';
import { Users } from './users.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorlite-keys-'));
after(() => rmSync(folder, { recursive: true }));
const [issuer, other] = [new Issuer(), new Issuer()];

function keysOf(text: string, mode = 0o600): TokenKeys {
  const path = join(folder, 'keys');
  writeFileSync(path, text);
  chmodSync(path, mode);
  return readTokenKeys(path);
}

function usersOf(keys = issuer.publicPem, now = (): number => 1_000_000): Users {
  return new Users([], new SignedTokens(keysOf(keys), now));
}

/** Returns all that a token allows on the databases `a` and `b`. */
async function rightsOf(users: Users, token: string): Promise<string> {
  const access = await users.accessFor(`Bearer ${token}`);
  const on = (name: string): string =>
    PERMISSIONS.filter((one) => access.permits(one, name)).join();
  return `${on('a')} | ${on('b')}`;
}

const [READ, WRITE] = ['query,backup', 'execute,query,backup'];

test("accessFor() translates libSQL's claims", async () => {
  const users = usersOf();
  for (const [claims, rights] of [
    [{ id: 'a' }, `${WRITE} | `],
    [{ id: 'a', a: 'ro', p: null, exp: null }, `${READ} | `],
    [{ id: 'b', a: 'rw', exp: 1001, nbf: 1000, sub: 'ann' }, ` | ${WRITE}`],
    [{ p: { ro: { ns: ['a', 'b'] }, rw: { ns: ['b'] }, roa: null } }, `${READ} | ${WRITE}`],
    [{ id: 'a', p: { roa: { ns: ['b'] } } }, ` | ${READ}`],
    [{ id: 'a', a: 'rwa' }, `${WRITE} | `],
    [{ id: '*' }, ' | '],
  ] as const)
    assert.equal(await rightsOf(users, issuer.sign(claims)), rights, JSON.stringify(claims));
});

test('accessFor() says why a signed token is refused', async () => {
  const users = usersOf();
  const [head, , signature] = issuer.sign({ id: 'a' }).split('.');
  for (const [token, message] of [
    [issuer.sign({}), /names no database/],
    [issuer.sign({ a: 'rw' }), /names no database/],
    [issuer.sign({ id: 'a', p: {} }), /names no database/],
    [issuer.sign([]), /payload must be an object/],
    [issuer.sign({ id: 7 }), /"id" must be/],
    [issuer.sign({ id: 'a', a: 'all' }), /"a" must be/],
    [issuer.sign({ p: { rw: { ns: 'a' } } }), /"p.rw.ns" must be a list/],
    [issuer.sign({ id: 'a', perm: [] }), /"perm" is not supported/],
    [issuer.sign({ id: 'a', aud: 'mail' }), /"aud" is not supported/],
    [issuer.sign({ id: 'a', exp: '2030' }), /"exp" must be a number/],
    [issuer.sign({ id: 'a', exp: 1000 }), /has expired/],
    [issuer.sign({ id: 'a', nbf: 1001 }), /not valid yet/],
    [issuer.sign({ id: 'a'.repeat(7000) }), /more than 8192 characters/],
    [issuer.sign({ id: 'a' }, 'HS256'), /algorithm must be EdDSA/],
    [issuer.sign({ id: 'a' }, 'none').replace(/[^.]*$/, ''), /algorithm must be EdDSA/],
    [other.sign({ id: 'a' }), /not signed with a key/],
    [`${head}.${issuer.sign({ id: 'b' }).split('.')[1]}.${signature}`, /not signed with a key/],
    ['a.b.c', /no well-formed JWT/],
    ['abc', /^unknown token$/],
  ] as const)
    await assert.rejects(rightsOf(users, token), { code: 'unauthorized', message });
});

test('accessFor() checks a signature once, and the time always', async () => {
  let nowMs = 0;
  const users = usersOf(issuer.raw, () => nowMs);
  const header = `Bearer ${issuer.sign({ id: 'a', exp: 5 })}`;
  assert.equal((await users.accessFor(header)).leftMs?.(), 5000);
  assert(!(users.accessFor(header) instanceof Promise));
  nowMs = 5000;
  assert.throws(() => users.accessFor(header), /has expired/);
});

test('verify() forgets the oldest tokens when its cache is full', async () => {
  const signed = new SignedTokens(keysOf(issuer.raw), () => 0);
  const tokens = Array.from({ length: 540 }, (_, at) => issuer.sign({ id: `${at}`.padEnd(5900) }));
  for (const token of tokens) await signed.verify(token);
  const kept = tokens.map((token) => signed.known(token) !== undefined);
  assert.deepEqual([kept[0], kept[100], kept[539]], [false, true, true]);
});

test('a key makes all clients log in, also without users', async () => {
  const users = usersOf();
  users.expect();
  assert.equal((await users.accessFor(null)).isPending, true);
  users.follow([]);
  assert.equal(await rightsOf(users, ''), ' | ');
});

test('readTokenKeys() takes several keys, and signs with the private one', async () => {
  const users = usersOf(`${issuer.publicPem}a comment\n${other.privatePem}`);
  const issue = { name: 'b', identity: 'c/2', readOnly: true, expiresInMs: 1000 };
  assert.equal(await rightsOf(users, (await users.signed?.sign(issue)) ?? ''), ` | ${READ}`);
  assert.equal(await rightsOf(users, issuer.sign({ id: 'a' })), `${WRITE} | `);
  await assert.rejects(async () => usersOf().signed?.sign(issue), /only public keys/);
});

test('readTokenKeys() says what is wrong with a file', () => {
  const { publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  for (const [text, message] of [
    ['', /has no key/],
    [publicKey.export({ type: 'spki', format: 'pem' }), /key of type ec/],
    [issuer.privatePem.replaceAll('PRIVATE', 'OPENSSH PRIVATE'), /block "OPENSSH PRIVATE KEY"/],
    [issuer.publicPem.repeat(17), /more than 16 keys/],
    [issuer.publicPem.repeat(1000), /larger than/],
  ] as const)
    assert.throws(() => keysOf(text), { code: 'configuration', message });
  assert.throws(() => keysOf(issuer.privatePem, 0o644), /chmod 600/);
  assert.throws(() => readTokenKeys(join(folder, 'none')), /ENOENT/);
});
