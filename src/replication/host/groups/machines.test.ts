import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { loggerOfWarnings } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import type { Machine } from '../../replica/machine.ts';
import { CLUSTER_GROUP } from '../node-ports.ts';
import { Machines } from './machines.ts';

test("open() waits for room for the cluster's group, and says so once", async () => {
  const clock = new ManualClock();
  const machine = {} as Machine;
  const warnings: string[] = [];
  const outcomes: (Error | Machine | null)[] = [];
  let isFull = true;
  const make = (): Promise<Machine> =>
    isFull ? Promise.reject(new QuorliteError('disk-full', 'no space')) : Promise.resolve(machine);
  const machines = new Machines(make, {
    clock,
    logger: loggerOfWarnings((text) => warnings.push(text)),
    refuse: () => {},
    onAttempt: () => {},
  });
  const passSeconds = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left--) {
      clock.advance(1000);
      await nextTurn();
    }
  };
  machines.open(CLUSTER_GROUP, (error, opened) => outcomes.push(error ?? opened));
  await passSeconds(30);
  assert.equal(outcomes.length, 0);
  assert.equal(warnings.length, 1);
  isFull = false;
  await passSeconds(1);
  assert.deepEqual(outcomes, [machine]);
});
