// Tier: long

// A writer gets "database is locked" if the others keep the lock through rounds of replication.
// Whether it waits too long depends on the machine, so this test counts those rounds instead.

import assert from 'node:assert/strict';

import type { VolumesStatus } from '../../src/volume/service/reports.ts';
import { until } from '../cluster/nodes.ts';
import { Machines } from '../cluster/run/machines.ts';
import { IDLE, nextStart, sh, VOLUME, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

const WRITERS = 10;
const COMMITS = 2000;

const WRITER = `yes 'INSERT INTO t VALUES (1);' | head -${COMMITS / WRITERS} |
  sqlite3 -bail -cmd '.timeout 100000' -cmd 'PRAGMA synchronous = NORMAL' app.db`;

test('with fsync, ten writers all commit, and hardly ever wait with the lock', async () => {
  await using machines = await Machines.make(1);
  machines.start(0, [...VOLUME, '--durability', 'fsync'], IDLE);
  const folder = machines.path(await nextStart(machines), 'data');
  await sh(folder, `sqlite3 app.db 'PRAGMA journal_mode = WAL; CREATE TABLE t (v)'`);
  await Promise.all(Array.from({ length: WRITERS }, () => sh(folder, WRITER)));
  assert.equal(await sh(folder, `sqlite3 app.db 'SELECT count(*) FROM t'`), String(COMMITS));
  const waiting = await until('the figures of all commits', async () => {
    const { volumes } = (await (await fetch(`${machines.url(0)}/volumes`)).json()) as VolumesStatus;
    const mount = volumes[0]?.mount;
    return mount && Number(mount.calls.commit) >= COMMITS ? mount.waiting : null;
  });
  const waits = (waiting.commit?.waits ?? 0) + (waiting.sync?.waits ?? 0);
  assert.ok(waits < COMMITS / 10, `${waits} calls have waited`);
});
