// Tier: long

import assert from 'node:assert/strict';

import { Machines } from '../cluster/run/machines.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version; python3 -V');

/** A commit of 24 MB is then larger than what a node keeps of a log in memory. */
const FLAGS = [...VOLUME, '--memory', '192MiB'];

/** A smaller commit leaves a busy machine too little time for three others. */
const SCRIPT = `${import.meta.dirname}/overtaking.py`;

test('other calls overtake a large commit, which survives a failover', async () => {
  await using machines = await Machines.make(3);
  for (const at of [0, 1, 2]) machines.start(at, FLAGS, IDLE);
  const first = await nextStart(machines);
  for (const mode of ['wal', 'delete']) {
    const rounds = await sh(machines.path(first, 'data'), `echo > note; python3 ${SCRIPT} ${mode}`);
    assert.ok(Number(rounds) >= 3, `only ${rounds} commits have overtaken it in the mode ${mode}`);
  }
  await machines.kill(first);
  const folder = machines.path(await nextStart(machines), 'data');
  for (const file of ['wal.db', 'delete.db'])
    assert.equal(
      await sh(folder, `sqlite3 ${file} 'PRAGMA integrity_check; SELECT count(*) FROM t'`),
      'ok\n6000',
    );
});
