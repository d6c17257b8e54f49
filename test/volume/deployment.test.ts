// Tier: long

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';

import { assertEnded, Deployed } from '../cluster/run/deployed.ts';
import { Machines } from '../cluster/run/machines.ts';
import { sh, VOLUME, volumeTests } from './volume-test.ts';

const ALL = [0, 1, 2];
const ONE_SERVES = /^(?=.*serving)(\w+ ){2}\w+$/;

const test = volumeTests(import.meta.filename);

test('a deployment on a volume goes back only on request', async () => {
  await using machines = await Machines.make(3);
  const app = new Deployed(machines);
  for (const at of ALL) app.install(at, VOLUME);
  await app.shows(0, ONE_SERVES);
  assertEnded(await app.run(0, 'app move m0'), 0, /is serving on m0, in version 1\./);

  app.deploy(2, '2');
  assertEnded(await app.run(0, 'app move'), 0, /is serving on m2, in version 2\./);
  assert.match(await app.get(2), /\+1 -1 \+2$/);
  await app.shows(0, /^blocked blocked serving$/);
  assertEnded(await app.run(0, 'app move m1'), 1, /Cannot start version 1 after version 2/);
  assertEnded(await app.run(0, 'status'), 0, /serving on m2.* Ready to take over: no node/);

  await machines.kill(2);
  await app.shows(0, /^blocked blocked$/);
  assertEnded(await app.run(0, 'doctor cluster'), 1, /error +application +The application is DOWN/);
  app.deploy(1, '2');
  await app.shows(0, /^blocked serving$/);
  assert.match(await app.get(1), /-1 \+2 \+2$/);
  app.start(2, VOLUME);
  await app.shows(0, /^blocked serving ready$/);

  assertEnded(await app.run(0, 'app stop'), 0, /is stopped, and its data is open on m1\./);
  await assert.rejects(app.get(1));
  writeFileSync(machines.path(1, 'data/migrated'), '');
  await machines.kill(1);
  await app.shows(0, /^blocked stopped$/);
  assert.ok(existsSync(machines.path(2, 'data/migrated')));
  assertEnded(await app.run(0, 'app start'), 0, /is serving on m2/);

  assertEnded(await app.run(0, 'app move m0 --allow-older'), 0, /on m0, in version 1\./);
  assert.match(await app.get(0), /-1 \+2 \+2 -2 \+2 -2 \+1$/);
  await sh(machines.path(2), 'until rm -rf data; do umount -l data; done');
  assertEnded(
    await app.run(0, 'app status'),
    0,
    /folders: +\S+m0\/data\n.*databases: +app\n.*m2: .*its volume is missing/s,
  );
});
