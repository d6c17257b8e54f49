import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import { type QueueSurroundings, TaskQueue } from './task-queue.ts';

/** Returns a queue with four places. The tens of a group's id are its team. No time passes. */
function setUp(given: Partial<QueueSurroundings> = {}) {
  const scope = new Scope({ clock: new ManualClock(), logger: silentLogger });
  const teamOf = (group: number): string => String(Math.floor(group / 10));
  const around = { teamOf, obstacleOf: () => null, isInUse: () => false, isCrowded: false };
  const queue = new TaskQueue(scope, { ...around, ...given }, 4);
  const started: number[] = [];
  /** Without a result, the tasks hang. Returns those that have started since the last call. */
  const submit = async (groups: number[], result?: boolean): Promise<number[]> => {
    for (const group of groups)
      queue.submit(group, () => {
        started.push(group);
        return result === undefined ? new Promise(() => {}) : Promise.resolve(result);
      });
    await nextTurn();
    return started.splice(0);
  };
  return { queue, submit };
}

test('TaskQueue gives a team its share while another holds all places', async () => {
  const { submit } = setUp();
  assert.deepEqual(await submit([1, 1, 2, 3, 4, 5]), [1, 2, 3, 4]);
  assert.deepEqual(await submit([11, 12, 13]), [11, 12]);
});

test('TaskQueue lets a database pass those of its team that have failed', async () => {
  const { submit } = setUp();
  await submit([1, 2, 3, 4, 5], false);
  await submit([1, 2, 3, 4, 5]);
  assert.deepEqual(await submit([6]), [6]);
});

test('TaskQueue lets a database that wakes pass the sleeping ones', async () => {
  let awake = 0;
  const { queue, submit } = setUp({ isInUse: (group) => group === awake });
  await submit([1, 2, 3, 4, 5, 6]);
  awake = 6;
  queue.reconsider(6);
  assert.deepEqual(await submit([]), [6]);
});

test('TaskQueue tries one database of a team without a majority, until that succeeds', async () => {
  const { submit } = setUp({ obstacleOf: () => 'no majority' });
  assert.deepEqual(await submit([1, 2, 3], false), [1]);
  assert.deepEqual(await submit([1], false), [1]);
  assert.deepEqual(await submit([1], true), [1, 2]);
});

test('submitAgain() runs one more task after the running one', async () => {
  const { queue } = setUp();
  const ended = Promise.withResolvers<boolean>();
  let runs = 0;
  for (let calls = 0; calls < 3; calls++) {
    queue.submitAgain(1, () => {
      runs++;
      return ended.promise;
    });
    await nextTurn();
  }
  assert.deepEqual([runs, queue.runsAgain(1)], [1, true]);
  ended.resolve(true);
  await nextTurn();
  assert.deepEqual([runs, queue.runsAgain(1)], [2, false]);
});

test('TaskQueue slows down only wakes on a crowded node', async () => {
  const { submit } = setUp({ isCrowded: true, isInUse: (group) => group > 3 });
  assert.deepEqual(await submit([1, 2, 3, 4, 5], true), [1, 4, 5]);
});
