// Tier: long

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { until } from '../cluster/nodes.ts';
import { MAIN, runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** A job whose child ignores SIGTERM, and prints its process id. */
const STUBBORN = ['--', 'sh', '-c', `(trap '' TERM; exec sleep 600) & echo $!; wait`];

function hasEnded(pid: string): true | null {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'latin1').includes(') Z ') || null;
  } catch {
    return true;
  }
}

test('one crontab serves all machines, and a job ends with its copy', async () => {
  await using machines = await Machines.make(3);
  for (const at of [0, 1, 2]) machines.start(at, VOLUME, IDLE);
  const first = await nextStart(machines);
  const standby = (first + 1) % 3;
  const refused = await machines.exec(standby, ['--', 'touch', 'ran']).ended();
  assert.equal(refused.code, 1);
  assert.match(refused.stderr, new RegExp(`standby. Run it on the active node, m${first}\n$`));

  const elsewhere = `umount -l data; "${process.execPath}" "${MAIN}" exec -- touch data/lost`;
  await assert.rejects(
    sh(machines.path(first), `unshare -m sh -ec '${elsewhere}'`),
    /data is not mounted here/,
  );

  const doomed = machines.exec(first, STUBBORN);
  const [child] = await doomed.prints(/\d+/);
  const cron = ['--if-active', '--', 'sqlite3', 'data/a.db'];
  for (const at of [0, 1, 2]) {
    const ended = await machines.exec(at, cron, `CREATE TABLE t AS SELECT ${at};`).ended();
    assert.deepEqual(ended, { code: 0, stdout: '', stderr: '' });
  }
  await sh(machines.path(standby), 'test ! -e ran; test ! -e data/a.db');
  await machines.kill(first);
  assert.equal((await doomed.ended()).code, 75);
  await until('the end of the job', () => hasEnded(child));
  const dead = await machines.exec(first, cron).ended();
  assert.equal(dead.code, 1);
  assert.match(dead.stderr, /no node of quorlite run uses/);

  const second = await nextStart(machines);
  const interrupted = machines.exec(second, STUBBORN);
  const [other] = await interrupted.prints(/\d+/);
  assert.equal((await runProgram(['app', 'stop', '--url', machines.url(second)])).code, 0);
  assert.match((await interrupted.ended()).stderr, /The command was interrupted/);
  await until('the end of the job', () => hasEnded(other));
  let read = '';
  for (const at of [standby, (first + 2) % 3])
    read += (await machines.exec(at, cron, 'SELECT * FROM t;').ended()).stdout;
  assert.equal(read, `${first}\n`);
});
