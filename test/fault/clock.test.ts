// Tier: long

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { poll } from '../cluster/poll.ts';
import { FaultCluster, stableSpecs } from './cluster.ts';
import { Load } from './load.ts';
import { isAcknowledged, numberIn, read, write } from './sql.ts';
import { FAKETIME_NAME, findFaketime, WallClocks } from './wall-clocks.ts';

const HOUR_S = 3600;
const STEP_S = 5 * HOUR_S;

/** Stores SQL's `now` in a row, and returns how many seconds it is ahead of the real time. */
async function stampOffset(url: string): Promise<number> {
  const answer = await write(url, [`INSERT INTO stamps(at) VALUES (unixepoch('now'))`]);
  assert.ok(isAcknowledged(answer), answer.text);
  const last = await read(url, 'linearizable', 'SELECT at FROM stamps ORDER BY id DESC LIMIT 1');
  return (numberIn(last) ?? NaN) - Date.now() / 1000;
}

function assertNear(offsetS: number, expectedS: number, when: string): void {
  assert.ok(Math.abs(offsetS - expectedS) < 60, `${when}: 'now' is ${offsetS} s off the real time`);
}

const library = findFaketime();
const skip = library === null && `${FAKETIME_NAME} is not installed (Debian: libfaketime)`;

test('D9: wall clock jumps of hours do not affect elections or writes', { skip }, async () => {
  let wallClocks: WallClocks | null = null;
  await using cluster = await FaultCluster.start(async (directory) => {
    wallClocks = new WallClocks(directory, library ?? '');
    const specs = await stableSpecs(directory);
    return specs.map((spec, at) => ({ ...spec, prefix: wallClocks?.prefix(at) ?? [] }));
  });
  assert.ok(wallClocks !== null);
  const clocks: WallClocks = wallClocks;
  const lead = await cluster.leader();
  const url = cluster.url(lead.at);
  await using load = await Load.start(cluster.urls);
  const table = await write(url, ['CREATE TABLE stamps (id INTEGER PRIMARY KEY, at INTEGER)']);
  assert.ok(isAcknowledged(table), table.text);
  assertNear(await stampOffset(url), 0, 'before the clock was changed');

  clocks.set(lead.at, STEP_S);
  // Confirm that the node's clock really jumped; otherwise the checks below prove nothing.
  await poll('the clock of the leader to be ahead', async () => {
    const { node } = (await (await fetch(`${url}/status`)).json()) as {
      readonly node: { readonly current_time: string };
    };
    return Date.parse(node.current_time) > Date.now() + HOUR_S * 1000 ? true : null;
  });
  // The other two nodes outvote it.
  assertNear(await stampOffset(url), 0, 'with the clock set ahead');
  await load.acknowledges(100);

  clocks.set(lead.at, -STEP_S);
  await load.acknowledges(100);
  assertNear(await stampOffset(url), 0, 'with the clock set back');
  clocks.set(lead.at, 0);
  assert.deepEqual(await cluster.leader(), lead, 'a clock jump caused an election');

  await poll('the clock of the leader to agree', async () => {
    const text = await (await fetch(`${url}/metrics`)).text();
    return /^quorlite_clock_offset_seconds -?[01]\b/m.test(text) || null;
  });
  const [follower = -1] = cluster.others(lead.at);
  clocks.set(follower, STEP_S);
  await load.acknowledges(50);
  clocks.set(follower, -STEP_S);
  await load.acknowledges(50);
  assert.deepEqual(await cluster.leader(), lead, "a follower's clock jump caused an election");
  const order = await read(
    url,
    'linearizable',
    'SELECT count(*) FROM stamps a JOIN stamps b ON b.id = a.id + 1 WHERE b.at < a.at - 5',
  );
  assert.equal(numberIn(order), 0, 'the current time in SQL went backward');
  await load.verify(cluster.urls);
});
