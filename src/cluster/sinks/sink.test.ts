import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { silentLogger } from '../../base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { openTarget } from '../targets/open-target.ts';
import { Sink } from './sink.ts';

/** Returns a sink whose first read ends at entry 9. Later reads wait until it stops. */
function setUp(t: TestContext, sinks: object) {
  const row = { id: 1, settings: { sinks } };
  const asked: number[] = [];
  const changes = ({ after, caller }) =>
    new Promise((resolve) => {
      const answer = (): void => resolve({ records: [], through: 9 });
      if (asked.push(after) === 1) answer();
      else caller.onDisconnect(answer);
    });
  const saveSinkPosition = t.mock.fn();
  const databases = { main: { status: () => ({ clusterId: 'c' }) }, saveSinkPosition };
  const led = { node: 'a', databases, row: () => row, feed: () => changes };
  const sink = new Sink(
    { clock: SYSTEM_CLOCK, open: openTarget, directory: '', own: null, logger: silentLogger },
    { database: 'main', sink: 'out' },
  );
  t.after(() => sink.stop());
  const check = (): void => sink.deliver(row as never, led as never);
  return { sink, row, asked, check, saves: saveSinkPosition.mock };
}

test('Sink saves no position after it was removed', async (t) => {
  const { sink, row, check, saves } = setUp(t, { out: { url: 'stdout:' } });
  check();
  row.settings.sinks = {};
  await nextTurn();
  await sink.stop();
  assert.equal(saves.callCount(), 0);
});

test('Sink restarts if it was given another position between two checks', async (t) => {
  const out = { url: 'stdout:', position: '7' };
  const { asked, check, saves } = setUp(t, { out });
  check();
  out.position = '2';
  for (let checks = 0; checks < 2; checks++) {
    await nextTurn();
    check();
  }
  assert.deepEqual(asked, [7, 9, 2]);
  assert.equal(saves.callCount(), 0);
});
