import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Scope } from '../../../base/system/scope.ts';
import { type EndTurn, StartTurns } from './start-turns.ts';

/** Thirty requests on four cores with a constant load. */
class Requests {
  readonly clock = new ManualClock();
  readonly begun = new Map<number, EndTurn>();
  readonly withdrawn: number[] = [];
  readonly callers = Array.from({ length: 30 }, () => new AbortController());

  constructor(load: number) {
    const scope = new Scope({ clock: this.clock, logger: silentLogger });
    const turns = new StartTurns(scope, { count: 4, busyMs: () => load * this.clock.now() });
    for (const [at, { signal }] of this.callers.entries())
      turns.take(signal).then(
        (end) => this.begun.set(at, end),
        () => this.withdrawn.push(at),
      );
  }

  async expect(...begun: number[]): Promise<void> {
    await nextTurn();
    assert.deepEqual([...this.begun.keys()], begun);
  }
}

test('take() gives each ended turn to one request that still waits, in order', async () => {
  const requests = new Requests(1);
  await requests.expect(0, 1);
  requests.callers[2]?.abort();
  requests.begun.get(1)?.();
  requests.begun.get(1)?.();
  await requests.expect(0, 1, 3);
  requests.begun.get(3)?.();
  await requests.expect(0, 1, 3, 4);
  assert.deepEqual(requests.withdrawn, [2]);
});

for (const [load, turnMs] of [
  [0.1, 500],
  [1, 2000],
] as const)
  test(`take() passes stuck starts after ${turnMs} ms at a load of ${load}`, async () => {
    const requests = new Requests(load);
    requests.clock.advance(turnMs - 1);
    await requests.expect(0, 1);
    requests.clock.advance(1);
    requests.begun.get(0)?.();
    await requests.expect(0, 1, 2, 3);
    requests.clock.advance(turnMs);
    await requests.expect(0, 1, 2, 3, 4, 5);
  });

test('take() lets no request wait for more than 20 s', async () => {
  const requests = new Requests(1);
  requests.clock.advance(20_000);
  await requests.expect(...requests.callers.keys());
});
