import assert from 'node:assert/strict';
import { test } from 'node:test';

import { runIn } from '../state/entry.ts';
import type { RunSource } from '../state/sequence.ts';
import { TestGroup } from './group.suite.ts';

const ROUNDS = 3;

/** Each round writes as a new process would, writes again, and makes a checkpoint. */
async function play(hasRuns: boolean): Promise<{ runs: number; entries: number; syncs: string[] }> {
  let drawn = 0;
  const drawId = (): string => String(++drawn).padStart(16, '0');
  const runSource: RunSource = { lastDigest: null, isSupported: () => hasRuns, drawId };
  const group = new TestGroup(1, { runSource });
  const syncs: string[] = [];
  group.leader.disk.fault = ({ operation, path }) => {
    if (operation.startsWith('sync')) syncs.push(`${operation} ${path}`);
    return null;
  };
  for (let round = 0; round < ROUNDS; round++) {
    runSource.lastDigest = null;
    for (const sql of [`CREATE TABLE t${round} (a)`, `INSERT INTO t${round} VALUES (1)`]) {
      group.write([sql]);
      group.commit();
    }
    group.leader.persist();
  }
  await group.leader.close();
  const runs = group.log.filter(({ data }) => runIn(data) !== undefined).length;
  return { runs, entries: group.log.length, syncs };
}

test('runs add no entry for the journal to sync, and no sync of the database', async () => {
  const without = await play(false);
  assert.equal(without.runs, 0);
  assert.ok(without.syncs.length >= ROUNDS);
  assert.deepEqual(await play(true), { ...without, runs: ROUNDS });
});
