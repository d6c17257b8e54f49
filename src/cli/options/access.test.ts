import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Command } from 'commander';

import { SPECS } from '../command.ts';
import { memberAt } from '../connect.ts';
import { makeProgram } from '../run.ts';
import { type AccessOptions, accessOptions } from './access.ts';
import { resolveOptions } from './table.ts';

type Texts = Readonly<Record<string, string>>;

const SHARED: Texts = {
  QUORLITE_URL: 'db1:4001',
  QUORLITE_USER: 'ann:secret',
  QUORLITE_TOKEN: 'token',
  QUORLITE_CA: '/ca.pem',
  QUORLITE_CERT: '/cert.pem',
  QUORLITE_KEY: '/key.pem',
  QUORLITE_INSECURE: 'true',
};

function resolve(env: Texts, flags: Texts = {}): AccessOptions {
  const sources = { flags, env: { ...SHARED, ...env }, envPrefix: 'QUORLITE_SHELL_', file: null };
  return resolveOptions(accessOptions, sources);
}

/** Returns the commands that a shared variable changes, each with the options that it gets. */
function readersIn(parent: Command): [name: string, options: Record<string, unknown>][] {
  return parent.commands.flatMap((command) => {
    const spec = SPECS.get(command);
    if (spec === undefined) return readersIn(command);
    if (!('options' in spec)) return [];
    const [plain, given] = [{}, SHARED].map((env) =>
      resolveOptions(spec.options, { flags: {}, env, envPrefix: spec.envPrefix, file: null }),
    );
    const name = parent.parent === null ? command.name() : parent.name();
    return JSON.stringify(plain) === JSON.stringify(given) ? [] : [[name, given ?? {}]];
  });
}

test('the shared variables serve the client commands, and change no other', () => {
  const readers = readersIn(makeProgram(() => {}));
  assert.equal(
    [...new Set(readers.map(([name]) => name))].sort().join(' '),
    'app backup bench cluster database dismiss doctor import load recover shell status ' +
      'tail token user verify volume',
  );
  // `recover` finds the members' addresses in the data directory.
  const { url, ...login } = resolve({});
  for (const [name, options] of readers) {
    const expected = name === 'recover' ? login : { ...login, url };
    assert.partialDeepStrictEqual(options, expected, `${name} ignores a variable`);
  }
});

test("a flag overrides the command's variable, which overrides the shared one", () => {
  assert.equal(resolve({}).url, 'db1:4001');
  assert.equal(resolve({ QUORLITE_SHELL_URL: '' }).url, 'db1:4001');
  assert.equal(resolve({ QUORLITE_SHELL_URL: 'db2' }).url, 'db2');
  assert.equal(resolve({ QUORLITE_SHELL_URL: 'db2' }, { url: 'db3' }).url, 'db3');
  assert.equal(resolve({ QUORLITE_SHELL_INSECURE: 'false' }).insecure, false);
});

test("a shared variable gives way to a command's own option that conflicts with it", () => {
  assert.equal(resolve({}, { token: 'own' }).user, null);
  assert.equal(resolve({ QUORLITE_SHELL_USER: 'bob' }).token, null);
  assert.equal(resolve({}, { cert: '/own.pem' }).key, null);
  assert.equal(resolve({}, { ca: '/own.pem' }).insecure, false);
});

test('an error names the shared variable, and hides a secret', () => {
  assert.throws(() => resolve({ QUORLITE_USER: ':secret' }), {
    message: 'Cannot use QUORLITE_USER=…: it must be name:password, or a name',
  });
});

test('memberAt() passes the login of an address on, unless the scheme differs', () => {
  const nobody = { token: null, user: null, ca: null, cert: null, key: null, insecure: false };
  const at = (url: string, member: string): string | null =>
    memberAt({ ...nobody, url }, member).url;
  assert.equal(at('db0,ann:x@db1', 'http://db2'), 'http://ann:x@db2');
  assert.equal(at('https://ann:x@db1', 'https://db2'), 'https://ann:x@db2');
  assert.equal(at('https://ann:x@db1', 'http://db2'), 'http://db2');
});
