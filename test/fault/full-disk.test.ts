// Tier: long

import assert from 'node:assert/strict';

import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { repetitions } from '../soak.ts';
import { isolatedTest } from './isolated.ts';
import { Load } from './load.ts';
import {
  ALL,
  countRows,
  makeLeader,
  NEEDS,
  NODE_MIB,
  refused,
  startOnSmallDisks,
  writeRow,
} from './small-cluster.ts';
import { isAcknowledged, write } from './sql.ts';

const file = import.meta.filename;
const MIB = 1024 * 1024;
/** The part of a change that a node keeps in memory. */
const PAGE_MEMORY_MIB = 64;

/** The disks are filled after the first stop. The last three use each signal on full disks. */
const STOPS = ['SIGTERM', 'SIGKILL', 'SIGKILL', 'SIGTERM', 'SIGKILL'] as const;
const RESTARTS = repetitions({ usual: 3, soak: STOPS.length });

isolatedTest({
  file,
  name: 'L6: on nearly full disks, reads continue and writes are rejected until space is freed',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(ALL);
    const { cluster, disks } = started;
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    for (const disk of disks) disk.fill(8 * MIB);
    await refused(cluster);
    await poll('the leader to report its full disk', async () => {
      const { at } = await cluster.leader();
      const isLogged = cluster.output(at).includes('The disk is full: writes are refused until');
      return isLogged && (await cluster.state(at))?.diskLow === true ? true : null;
    });
    for (const url of cluster.urls) assert.equal(await countRows(url), 0);
    for (const disk of disks) disk.free();
    await load.acknowledges(50);
    await load.verify(cluster.urls);
    assert.deepEqual(cluster.exits, [], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'L6: a leader whose disk is nearly full transfers leadership, and writes continue',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks({ ...ALL, which: [0] });
    const { cluster, disks } = started;
    await makeLeader(cluster, 0);
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    for (const disk of disks) disk.fill(8 * MIB);
    await poll('another leader', async () => ((await cluster.leader()).at === 0 ? null : true));
    await load.acknowledges(50);
    await load.verify(cluster.urls);
    assert.deepEqual(cluster.exits, [], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'L6: a change larger than the disks is refused, and other writes succeed',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(ALL);
    const { cluster } = started;
    await using load = await Load.start(cluster.urls);
    await load.acknowledges(50);
    // The first change fits nowhere. The second fits a temporary file, but not the journal too.
    for (const sizeMib of [NODE_MIB + PAGE_MEMORY_MIB, NODE_MIB]) {
      const large = `INSERT INTO t WITH RECURSIVE n(x) AS
      (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < ${sizeMib})
      SELECT x, randomblob(${MIB}) FROM n`;
      const answer = await write(cluster.url(0), [large], 60_000);
      assert.match(answer.text, /no space left on device/);
    }
    assert.equal(await countRows(cluster.url(0)), 0);
    await load.acknowledges(50);
    await load.verify(cluster.urls);
    assert.deepEqual(cluster.exits, [], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'nodes restart again and again on disks without a free byte',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(ALL);
    const { cluster, disks } = started;
    assert.ok(isAcknowledged(await writeRow(cluster.url(0), 0)));
    for (const signal of STOPS.slice(-RESTARTS)) {
      for (const at of cluster.nodes.keys()) cluster.signal(at, signal);
      await until('the exits', () => cluster.nodes.every(({ running }) => !running) || null);
      for (const disk of disks) disk.fill(0);
      await cluster.restart(0, 1, 2);
      for (const url of cluster.urls) assert.equal(await countRows(url), 1);
    }
    for (const disk of disks) disk.free();
    await poll('writes to resume', async () =>
      isAcknowledged(await writeRow(cluster.url(0), 1)) ? true : null,
    );
  },
});
