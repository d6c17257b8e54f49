import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

import { FULL_ACCESS } from '../../cluster/users/access.ts';
import { machineTokenOf } from '../../cluster/users/machine-token.ts';
import { parseUser } from '../../cluster/users/user.ts';
import { Users } from '../../cluster/users/users.ts';
import { accessOptions } from '../options/access.ts';
import { resolveOptions } from '../options/table.ts';
import { findMachine, machineAt, nodeDataOption } from './installed.ts';
import { withMachineLogin } from './login.ts';
import { parseUnitVariables } from './unit-variables.ts';

const SOURCES = { env: {}, envPrefix: '', file: null };

function install(t: TestContext): void {
  const root = fs.mkdtempSync(join(tmpdir(), 'quorlite-machine-'));
  const files = {
    'default/quorlite': 'QUORLITE_ARCHIVE_KEY=newer',
    'quorlite/machine': 'n1',
    'quorlite/secret': 'one',
    'quorlite/quorlite.toml': `data = '/srv/node'
      http = '0.0.0.0:4001'
      http-advertise = 'db1.test:4001'
      http-cert = '/node.pem'
      peer-cert = '/node.pem'
      peer-ca = '/ca.crt'
      archive-key = 'older'
      cluster-secret-file = '${root}/quorlite/secret'`,
  };
  for (const name of ['default', 'quorlite']) fs.mkdirSync(join(root, name));
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(root, name), text);
  process.env['QUORLITE_MACHINE'] = join(root, 'quorlite');
  t.after(() => {
    process.env['QUORLITE_MACHINE'] = 'none';
    fs.rmSync(root, { recursive: true });
  });
}

test('withMachineLogin() fills in only what is missing, and nothing for a given URL', (t) => {
  install(t);
  const own = {
    url: 'https://db1.test:4001',
    ca: '/ca.crt',
    token: machineTokenOf({ current: ['one'] }),
  };
  for (const [flags, added] of [
    [{}, own],
    [{ user: 'ann:a' }, { ...own, token: null }],
    [{ token: 'mine', ca: '/mine.crt' }, { url: own.url }],
    [{ url: own.url }, {}],
  ] as const) {
    const given = resolveOptions(accessOptions, { ...SOURCES, flags });
    assert.deepEqual(withMachineLogin(given), { ...given, ...added });
  }
});

test('findMachine() reads options as the node does, and follows QUORLITE_MACHINE', (t) => {
  install(t);
  assert.equal(machineAt('/srv/node/')?.setting('archiveKey'), 'newer');
  assert.equal(machineAt('/srv/other'), null);
  process.env['QUORLITE_MACHINE'] += '/missing';
  assert.throws(findMachine, /give a directory/);
  process.env['QUORLITE_MACHINE'] = 'none';
  assert.equal(findMachine(), null);
});

test("a machine's login needs an installed node, and ends when its secret is dropped", () => {
  const own = [parseUser({ username: 'ann', password: 'a', perms: ['all'] })];
  const machineSecrets = { current: ['old'] };
  const users = new Users(own, null, { machineSecrets });
  const login = (...current: string[]): string => `Bearer ${machineTokenOf({ current })}`;
  assert.equal(
    login('old'),
    'Bearer machine1_9217ec10c5ceb7b1ff2b2df748626bb8b81b31ad31eea078cbf4292cbb0e19f4',
  );
  assert.equal(users.accessFor(login('old')), FULL_ACCESS);
  assert.equal(users.accessFor(login('new', 'old')), FULL_ACCESS);
  assert.throws(() => new Users(own).accessFor(login('old')), /unknown token/);
  machineSecrets.current = ['new'];
  assert.equal(users.accessFor(login('new', 'old')), FULL_ACCESS);
  for (const wrong of [login('old'), login(), login('new').slice(0, -1)])
    assert.throws(() => users.accessFor(wrong), /unknown token/);
});

test('parseUnitVariables() follows the rules of systemd', () => {
  const text = '# A=1\n;B=2\nexport C=3\n D = a#b "c" \r\nE="x\\"\\$\\n\nF=1"\nG=\'\\\'y\\\nz\nH=';
  assert.deepEqual(parseUnitVariables(text), { D: 'a#b "c"', E: 'x"$\\n\nF=1', G: '\\yz', H: '' });
});

test("on an installed machine, --data does not default to another user's folder", (t) => {
  install(t);
  const before = process.cwd();
  t.after(() => process.chdir(before));
  process.chdir(String(process.env['QUORLITE_MACHINE']));
  assert.equal(nodeDataOption.missing(), '/srv/node');
  fs.mkdirSync('quorlite-data');
  assert.equal(nodeDataOption.missing(), join(process.cwd(), 'quorlite-data'));
  t.mock.method(process as { getuid: () => number }, 'getuid', () => 4321);
  assert.throws(nodeDataOption.missing, /another user.*--data/);
});
