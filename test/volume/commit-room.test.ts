// Tier: long
// Guards data: a large commit meets small disks, which keep a deleted file in their history.
// With RELEASE=0.8, the nodes run that release.

import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';

import { must } from '../../src/base/pure/assert.ts';
import type { Problem } from '../../src/base/pure/problems/problem.ts';
import type { Summary } from '../../src/cli/cluster/summary.ts';
import type { VolumesStatus } from '../../src/volume/service/reports.ts';
import type { RoomReport } from '../../src/volume/store/space/account.ts';
import { poll } from '../cluster/poll.ts';
import { Machines } from '../cluster/run/machines.ts';
import { assertUninterrupted, NODES, startOnSmallDisks } from './small-pair.ts';
import { sh, step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const MIB = 1_048_576;
const FULL = /database or disk is full/;

function insertOf(bytes: number): string {
  const rows = Math.ceil(bytes / MIB);
  return `INSERT INTO t SELECT zeroblob(${MIB}) FROM generate_series(1, ${rows})`;
}

test('a commit that does not fit is refused, is explained, and deletes no history', async () => {
  await using machines = await Machines.make(NODES.length);
  const { active, run, sql, quorlite } = await startOnSmallDisks(machines);
  const resize = async (at: number, mebibytes: number): Promise<void> => {
    const { blocks, bavail, bsize } = statfsSync(machines.path(at, 'disk'));
    const bytes = (blocks - bavail) * bsize + mebibytes * MIB;
    await sh(machines.path(at), `mount -o remount,size=${bytes} disk`);
  };
  /** Checkpoints and deletions of history change the free space, so it is set until it stays. */
  const leaveFree = (mebibytes: number): Promise<RoomReport> =>
    poll('the new size', async () => {
      for (const at of [1 - active, active]) await resize(at, mebibytes);
      await run('sleep 1');
      const status = await quorlite(active, 'volume', 'status', '--json');
      const room = (JSON.parse(status) as VolumesStatus).volumes[0]?.room;
      return room && Math.abs(room.bytes / MIB + 64 - mebibytes) < 6 ? room : null;
    });

  await sql('PRAGMA journal_mode = WAL; CREATE TABLE t (a); CREATE TABLE kept AS SELECT 7 AS a');
  await run('head -c 3M /dev/urandom > deleted');
  const before = await run('sleep 0.1; date -u +%FT%T.%3NZ; sleep 0.1');
  await run('rm deleted; head -c 3M /dev/urandom > later; echo more > note');

  await step('a refused commit leaves the history of all nodes', async () => {
    await leaveFree(358);
    await assert.rejects(sql(insertOf(200 * MIB)), FULL);
    for (const at of NODES) {
      await quorlite(at, 'volume', 'export', '--at', before, machines.path(at, 'past'));
      assert.equal(await sh(machines.path(at, 'past'), 'stat -c %s deleted'), String(3 * MIB));
    }
  });

  await step('the refusal is a problem, beside the figures of the disk', async () => {
    const answer = await fetch(`${machines.url(active)}/status`);
    const { problems } = (await answer.json()) as { problems: Problem[] };
    const problem = problems.find(({ kind }) => kind === 'volume-refused-write');
    assert.match(String(problem?.message), /refused a transaction at a size of (9|10)\d\.\d MiB/);
    assert.match(String(problem?.advice), /VACUUM INTO/);
    for (const words of [['status'], ['volume', 'status']]) {
      const text = await quorlite(active, ...words);
      assert.match(text, /^Commits: .*up to [\d.]+ MiB of new pages, or [\d.]+ MiB of changed/m);
      assert.match(text, /^Disk: +m\d has .* of data .* of journal, .* of history, .* MiB free/m);
    }
    const { nodes } = JSON.parse(await quorlite(active, 'status', '--json')) as Summary;
    assert.ok(nodes.every(({ diskUse }) => Number(diskUse?.dataBytes) >= 3 * MIB));
  });

  await step('the reported commit fits, also into a large database', async () => {
    await leaveFree(700);
    await sql(insertOf(140 * MIB));
    // The checkpoint of that commit must fit first.
    await leaveFree(146);
    const { largestCommits } = await leaveFree(114);
    const { addedBytes } = must(largestCommits, () => 'The status has no figure');
    await assert.rejects(sql(insertOf(1.5 * addedBytes)), FULL);
    await sql(insertOf(0.8 * addedBytes));
  });

  await step('VACUUM INTO, and VACUUM with a rollback journal, copy no free pages', async () => {
    await sql('PRAGMA secure_delete = OFF; DROP TABLE t');
    await leaveFree(138);
    await sql("VACUUM INTO 'small.db'");
    await sql('PRAGMA journal_mode = DELETE; VACUUM');
    assert.equal(await sql('PRAGMA integrity_check; SELECT a FROM kept'), 'ok\n7');
    assert.equal(await run('stat -c %s app.db'), '8192');
    await run('mv small.db app.db');
    assert.equal(await sql('SELECT a FROM kept'), '7');
  });
  assertUninterrupted(machines);
});
