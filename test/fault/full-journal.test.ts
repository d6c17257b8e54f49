// Tier: long

import assert from 'node:assert/strict';

import { poll } from '../cluster/poll.ts';
import { isolatedTest } from './isolated.ts';
import {
  ALL,
  countRows,
  makeLeader,
  NEEDS,
  refused,
  type SmallDisks,
  startOnSmallDisks,
  writeRow,
} from './small-cluster.ts';
import { isAcknowledged, numberIn, read } from './sql.ts';

const file = import.meta.filename;
/** Enough space for four journal segments, but not for a fifth. */
const JOURNAL_MIB = 4 * 16 + 4;
const ROWS_PER_MIB = 4;

/** Puts the journals on small disks that fill up before the log is compacted. */
const JOURNALS: SmallDisks = {
  ...ALL,
  folder: 'journal',
  sizeMib: JOURNAL_MIB,
  options: ['--compact-bytes', '1GiB'],
};

isolatedTest({
  file,
  name: 'L6: writes are refused while the journals cannot grow, even after a restart',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks(JOURNALS);
    const { cluster, disks } = started;
    let rows = 0;
    for (let full = false; !full;) {
      const answer = await writeRow(cluster.url(rows % 3), rows);
      full = answer.code === 'disk-full';
      if (!full) assert.ok(isAcknowledged(answer), answer.text);
      if (!full) rows++;
    }
    await refused(cluster);
    for (const url of cluster.urls) assert.equal(await countRows(url), rows);
    await cluster.kill(0, 1, 2);
    await cluster.restart(0, 1, 2);
    await refused(cluster);
    assert.equal(await countRows(cluster.url(0)), rows);
    for (const disk of disks) disk.resize(256);
    await poll('writes to resume', async () =>
      isAcknowledged(await writeRow(cluster.url(0), rows)) ? true : null,
    );
    for (const url of cluster.urls) assert.equal(await countRows(url), rows + 1);
    const signals = cluster.exits.map(({ signal }) => signal);
    assert.deepEqual(signals, ['SIGKILL', 'SIGKILL', 'SIGKILL'], 'no node should have exited');
  },
});

isolatedTest({
  file,
  name: 'L6: a follower whose journal is full stays behind, says so, and catches up',
  own: 'mounts',
  needs: NEEDS,
  scenario: async () => {
    await using started = await startOnSmallDisks({ ...JOURNALS, which: [0] });
    const { cluster, disks } = started;
    // Node 0 has the small disk, and must be a follower.
    await makeLeader(cluster, 1);
    let rows = 0;
    for (; rows < JOURNAL_MIB * ROWS_PER_MIB; rows++) {
      const answer = await writeRow(cluster.url(1), rows);
      assert.ok(isAcknowledged(answer), answer.text);
    }
    const isBehind = async () =>
      (await (await fetch(`${cluster.url(0)}/status`)).text()).includes('behind-for-room');
    await poll('the follower to report that it is behind', async () => (await isBehind()) || null);
    assert.equal(await countRows(cluster.url(0)), rows);
    for (const disk of disks) disk.resize(256);
    await poll('the follower to catch up', async () => {
      const answer = await read(cluster.url(0), 'none', 'SELECT count(*) FROM t');
      return (numberIn(answer) === rows && !(await isBehind())) || null;
    });
    assert.deepEqual(cluster.exits, []);
  },
});
