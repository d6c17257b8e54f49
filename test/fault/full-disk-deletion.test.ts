// Tier: long

import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { FREE_BYTES } from '../../src/base/disk/free-space.ts';
import { runAndListen } from '../../src/cli/run.suite.ts';
import { poll, pollAnswer } from '../cluster/poll.ts';
import { FaultCluster, loopbackSpecs, STABLE_LEADER } from './cluster.ts';
import { isolatedTest } from './isolated.ts';
import { SmallDisk } from './small-disk.ts';
import { type Answered, ask, isAcknowledged, send } from './sql.ts';

const MIB = 1_048_576;
const INSERT = `INSERT INTO t VALUES (randomblob(${MIB}))`;
const TOUCH = 'UPDATE t SET bytes = 0 WHERE 0';
const PASSING = ['no-leader', 'unknown-outcome', 'superseded'];

/**
 * The erased database must free enough for writes (36 MiB), and for a spare file of the journal
 * (16 MiB). The first refusal can come earlier, while the journal waits for a checkpoint.
 */
const ROWS_MIN = 60;

/** Longer than a journal lends a spare file to a checkpoint. */
const RECLAIM_MS = 8000;

function freeBytesIn(directory: string): number {
  const { bavail, bsize } = statfsSync(directory);
  return bavail * bsize;
}

isolatedTest({
  file: import.meta.filename,
  name: 'rows, tables and databases are deleted on full disks, and their space is used again',
  own: 'mounts',
  needs: 'mount -t tmpfs -o size=1m tmpfs /tmp',
  scenario: async () => {
    await using cluster = await FaultCluster.prepare((root) => loopbackSpecs(root, STABLE_LEADER));
    using stack = new DisposableStack();
    const disks = cluster.nodes.map(({ spec }) => stack.use(new SmallDisk(spec.directory, 180)));
    await cluster.restart(0, 1, 2);

    const url = cluster.url(0);
    const command = (...words: string[]) => runAndListen(['database', ...words, '--url', url]);
    const attempt = (sql: string, name = 'shop'): Promise<Answered> =>
      poll('a leader', async () => {
        const answer = await send(`${url}/db/execute?db=${name}`, JSON.stringify([sql]), 30_000);
        return PASSING.includes(answer.code) ? null : answer;
      });
    const execute = async (sql: string): Promise<void> => {
      const answer = await attempt(sql);
      assert.ok(isAcknowledged(answer), `${sql}: ${answer.text}`);
    };
    const awaitTaken = (sql: string, name?: string) =>
      pollAnswer(sql, { ask: () => attempt(sql, name), fits: isAcknowledged });
    const leaveFree = async (bytes: number): Promise<void> => {
      for (const disk of disks) disk.fill(bytes);
      for (const [at, { spec }] of cluster.nodes.entries())
        await poll('a full disk', async () => {
          if ((await cluster.state(at))?.diskLow) return true;
          // A checkpoint can free files of the journal before the node measures its space.
          if (freeBytesIn(spec.directory) >= FREE_BYTES.writes) disks[at]?.fill(bytes);
          return null;
        });
    };

    assert.equal((await command('create', 'shop')).code, 0);
    await execute('CREATE TABLE IF NOT EXISTS t (bytes)');
    await execute('CREATE TABLE IF NOT EXISTS other AS SELECT 1');
    await execute(`CREATE TABLE IF NOT EXISTS wide AS WITH RECURSIVE n(x) AS
      (SELECT 1 UNION ALL SELECT x + 1 FROM n WHERE x < 1600) SELECT zeroblob(900) FROM n`);
    for (let row = 0; row < ROWS_MIN; row++) await awaitTaken(INSERT);
    while (isAcknowledged(await attempt(INSERT)));
    await awaitTaken('DELETE FROM t WHERE rowid = 1');
    await awaitTaken('DELETE FROM t WHERE rowid <= 20');
    await leaveFree(12 * MIB);
    // These writes take as much as the spare files of the journal, which must renew them.
    for (let row = 0; row < 34; row++) {
      await awaitTaken(INSERT);
      // A deletion is refused for some seconds if the journal begins a file while another is lent.
      await awaitTaken('DELETE FROM t WHERE rowid = (SELECT max(rowid) FROM t)');
    }

    // A node wins space back from its journal, so fill the disks until none returns.
    do {
      await leaveFree(0);
      // tidy-allow words: the condition is that nothing happens in this time
      await sleep(RECLAIM_MS);
    } while (cluster.nodes.some(({ spec }) => freeBytesIn(spec.directory) > MIB));
    await poll('a refusal', async () => (await attempt(TOUCH)).code === 'disk-full' || null);
    assert.equal((await attempt(`DELETE FROM other; ${INSERT}`)).code, 'disk-full');
    assert.match((await attempt('VACUUM')).text, /no space left|disk is full/);
    assert.equal(await ask(url, 'query?db=shop&level=strong', 'SELECT count(*) FROM other'), 1);
    assert.match((await command('create', 'more')).stderr, /is full/);
    await execute('DELETE FROM wide WHERE rowid % 4 = 0 AND rowid < 100');
    await execute('BEGIN; DROP TABLE IF EXISTS t; DELETE FROM other; COMMIT');
    for (const verb of ['drop', 'erase']) {
      const { code, stderr } = await command(verb, 'shop', '--yes');
      assert.equal(code, 0, stderr);
    }
    await awaitTaken('CREATE TABLE IF NOT EXISTS t (a)', 'main');
    assert.deepEqual(cluster.exits, []);
  },
});
