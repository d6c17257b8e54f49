import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { QuorliteError } from '../../base/pure/errors.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Scope } from '../../base/system/scope.ts';
import { JointStop, type JointStopParts } from './joint-stop.ts';

/** Two nodes, each of which takes the other for a holder. */
function makeNodes(changes: Partial<JointStopParts> = {}) {
  const clock = new ManualClock();
  const scope = new Scope({ clock, logger: silentLogger });
  const parts = {
    scope,
    holders: () => ['other'],
    mayHaveUnsynced: () => true,
    drain: () => Promise.resolve(),
    ...changes,
  };
  const holder: JointStop = new JointStop({ ask: () => standby.answer('holder'), ...parts });
  const standby: JointStop = new JointStop({ ask: () => holder.answer('standby'), ...parts });
  const stopped: JointStop[] = [];
  const end = (node: JointStop) => void node.awaitHolders().then(() => stopped.push(node));
  const pass = async (ms: number) => {
    await nextTurn();
    for (let left = ms; left > 0; left -= 100) {
      clock.advance(100);
      await nextTurn();
    }
  };
  return { holder, standby, stopped, end, pass };
}

test('JointStop waits for the programs of a holder whose signal comes a moment later', async () => {
  const { holder, standby, stopped, end, pass } = makeNodes();
  end(standby);
  await pass(500);
  holder.onSignal();
  await pass(10_000);
  assert.equal(stopped.length, 0);
  end(holder);
  await pass(1000);
  assert.equal(stopped.length, 2);
});

test('JointStop waits at most 20 s for a holder that does not end', async () => {
  const { holder, standby, stopped, end, pass } = makeNodes();
  holder.onSignal();
  end(standby);
  await pass(20_000);
  assert.equal(stopped.length, 1);
});

test('JointStop gives a holder that goes on a second with fsync, and none without', async () => {
  for (const isFsync of [true, false]) {
    const { standby, stopped, end, pass } = makeNodes({ mayHaveUnsynced: () => isFsync });
    end(standby);
    await pass(isFsync ? 1000 : 0);
    assert.equal(stopped.length, 1);
  }
});

test('JointStop waits for the drain of a holder that goes on, but at most 20 s', async () => {
  for (const isDrained of [true, false]) {
    const drained = Promise.withResolvers<void>();
    const { standby, stopped, end, pass } = makeNodes({ drain: () => drained.promise });
    end(standby);
    await pass(10_000);
    assert.equal(stopped.length, 0);
    if (isDrained) drained.resolve();
    await pass(isDrained ? 1000 : 10_000);
    assert.equal(stopped.length, 1);
  }
});

test('JointStop does not wait for a holder that refuses the question', async () => {
  const ask = () => Promise.reject(new QuorliteError('unavailable', 'unknown topic'));
  const { standby, stopped, end, pass } = makeNodes({ ask });
  end(standby);
  await pass(0);
  assert.equal(stopped.length, 1);
});
