// Tier: long

import assert from 'node:assert/strict';

import { checkout } from '../../scripts/release/checkout.ts';
import { until } from '../cluster/nodes.ts';
import { Program } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { releaseOf } from '../releases/releases.ts';
import { ACCESS_TOOLS, readersOf, SHARED_KEY } from './access.ts';
import { IDLE, logs, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, ACCESS_TOOLS);

test('a volume gets no ACL that 0.5 would ignore, and gains ACLs while mounted', async () => {
  const script = `${await checkout(releaseOf('0.5').commit)}/bin/quorlite.js`;
  await using machines = await Machines.make(3);
  const data = machines.path(0, 'data');
  const exportWithOld = (name: string) =>
    new Program(['volume', 'export', machines.path(2, name), '--url', machines.url(0)], '', {
      script,
    }).ended();
  await sh(machines.path(0), `chmod 755 ..; mkdir data; cd data; ${SHARED_KEY}`);
  machines.scripts[2] = script;
  for (const at of [0, 1, 2]) machines.start(at, VOLUME, IDLE);
  assert.equal(await nextStart(machines), 0);
  await logs(machines.programs[0], /data\/key.*posix_acl_access.*still runs release 0\.5/);
  assert.equal(await readersOf(`${data}/key`), '');
  const share = 'setfacl -m u:1234:rw key';
  await assert.rejects(sh(data, share), /not supported/);
  assert.equal(await sh(data, 'cp -a key copy; stat -c %a key copy'), '600\n600');
  assert.equal((await exportWithOld('before')).code, 0);

  machines.programs[2]?.signal('SIGTERM');
  await machines.programs[2]?.ended();
  machines.scripts.length = 0;
  machines.start(2, VOLUME, IDLE);
  await until('the new format', () => sh(data, share).catch(() => null), 120_000);
  assert.equal(await readersOf(`${data}/key`), 'user');
  assert.match((await exportWithOld('after')).stderr, /a newer release has written the volume/);
});
