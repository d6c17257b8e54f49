// Tier: long

import assert from 'node:assert/strict';

import { killMachines } from '../releases/0.5/machines.ts';
import { address, Site } from '../releases/site.ts';
import { processTests, sh } from './volume-test.ts';

const test = processTests(import.meta.filename, 'setpriv --reuid 4321 true; openssl version');

test('doctor node refuses the command lines that run refuses', async () => {
  await using site = await Site.create();
  await sh(site.directory, 'mkdir data; echo A=1 > data/.env');
  for (const [flags, reason] of [
    ['--volume data --app-env data/.env', /contains the file of variables \(--app-env\)/],
    ['--volume data --volume-plugin data/plugin', /contains the socket .*\(--volume-plugin\)/],
    ['--volume data --active all', /a volume has one active instance/],
    ['--volume data --gate --durability strict', /--durability would not hold/],
    ['--hostname shop', /--hostname needs --volume/],
  ] as const) {
    for (const command of ['doctor node', 'run']) {
      const line = `${command} ${flags} -- true`;
      const { code, stdout, stderr } = await site.start(line.split(' ')).ended();
      assert.match(stdout + stderr, reason);
      assert.notEqual(code, 0, line);
    }
  }
});

test('doctor node warns if the user of --run-as can replace the key of tokens', async () => {
  await using site = await Site.create();
  await sh(
    site.directory,
    'install -d -o 4321 theirs; openssl genpkey -algorithm ed25519 -out theirs/jwt.pem',
  );
  site.env['QUORLITE_CLUSTER_SECRET'] = 's'.repeat(32);
  const line = 'doctor node --run-as 4321:4321 --jwt-key theirs/jwt.pem';
  const { stdout } = await site.start(line.split(' ')).ended();
  assert.match(stdout, /warning .* can change \S+\/theirs, which is in the path of --jwt-key/);
});

test("an attached volume is not mounted over the node's archive", async () => {
  await using site = await Site.create();
  await using _ = { [Symbol.asyncDispose]: () => killMachines(site) };
  const archive = `file://${site.path('drive/archive')}`;
  site.start(['serve', '--http', address(1), '--peer', address(2), '--archive', archive]);
  await site.ready(1);
  await site.json(1, 'POST /volumes/create', { volume: 'shop' });
  const { stderr } = await site.start('volume mount shop drive -- true'.split(' ')).ended();
  assert.match(stderr, /drive contains the archive \(--archive\)/);
  await site.run('volume mount shop drive-2 -- true'.split(' '));
});
