// Tier: long

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import * as fs from 'node:fs';

import { must } from '../../../src/base/pure/assert.ts';
import { sh, volumeTests } from '../../volume/volume-test.ts';
import { VOTERS } from '../0.4/setup.ts';
import { restoreData } from '../data.ts';
import { address, type Site } from '../site.ts';
import { APPLICATION, killMachines } from './machines.ts';

const test = volumeTests(import.meta.filename);

test("the files of release 0.5's init can be updated, and run their cluster", async () => {
  const [site] = await restoreData('0.5', 'init');
  await using stack = new AsyncDisposableStack();
  stack.use(site);
  stack.defer(() => killMachines(site));
  const folder = site.path('quorlite-cluster');
  const read = (name: string): string => fs.readFileSync(`${folder}/${name}`, 'utf8');

  // The nodes get renewed certificates, because the kept ones expire.
  await site.run(['init', '--renew', '--drop-old-secret']);
  const { publicKey } = new X509Certificate(read('ca.crt'));
  assert.ok(new X509Certificate(read('update-2/n1/node.pem')).verify(publicKey));
  assert.equal(
    read('update-1/n1/cluster-secret'),
    read('update-2/n1/cluster-secret') + read('n1/cluster-secret'),
  );
  for (const n of VOTERS) startService(site, n);
  await site.eventually(() => site.json(11, 'POST /first', 'content'));
  site.env['QUORLITE_USER'] = await sh(folder, '. ./client.env; echo "$QUORLITE_USER"');
  site.env['QUORLITE_CA'] = site.path('n1/etc/quorlite/ca.crt');
  await site.run(['volume', 'export', 'out', '--url', `https://${address(1)}`]);
  assert.equal(fs.readFileSync(site.path('out/uploads/first'), 'utf8'), '"content"');

  await site.run(['init', '--add', '127.0.0.4']);
  assert.match(read('update-3/n4/quorlite.toml'), /"\/srv\/app\/data".*election-timeout = "3s"/s);
  assert.match(read('update-3/n4/quorlite.service'), / -- node application\.mjs /);
});

/** Installs a machine's files under the folder `nN`, and runs the command of its unit. */
function startService(site: Site, n: number): void {
  const root = site.path(`n${n}`);
  const etc = `${root}/etc/quorlite`;
  for (const update of ['.', 'update-1', 'update-2'])
    fs.cpSync(site.path(`quorlite-cluster/${update}/n${n}`), etc, { recursive: true });
  fs.cpSync(APPLICATION, `${root}/srv/app/application.mjs`);
  const relocated = (name: string): string =>
    fs.readFileSync(`${etc}/${name}`, 'utf8').replaceAll(/\/(?:etc|var|srv)\//g, `${root}$&`);
  fs.writeFileSync(`${etc}/quorlite.toml`, relocated('quorlite.toml'));
  // This port has no option in `init`.
  site.env['QUORLITE_ACTIVE_LISTEN'] = address(5 + n);
  const line = /^ExecStart=\S+ quorlite (.*)/m.exec(relocated('quorlite.service'))?.[1];
  site.startIn(`n${n}/srv/app`, must(line, () => 'The unit has no command').split(' '));
}
