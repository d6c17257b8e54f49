import assert from 'node:assert/strict';
import { test } from 'node:test';

import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { RefusalLog } from './refusal-log.ts';

test('log() repeats a refusal only after a connection, and names the own certificate', () => {
  const [refusals, lines] = [new RefusalLog({ now: () => 0 }), [] as string[]];
  const refuse = (): void => refusals.log('a:1', 'TLS: it has expired', recordingLogger(lines));
  refuse();
  refuse();
  assert.match(lines.join('\n'), /^error .*--peer-cert"\}$/);
  refusals.forget('a:1');
  refuse();
  assert.equal(lines.length, 2);
});

test('RefusalLog gives a reason only while the peer repeats it', () => {
  let nowMs = 0;
  const refusals = new RefusalLog({ now: () => nowMs });
  refusals.log('a:1', 'wrong secret', silentLogger);
  nowMs = 10_000;
  refusals.log('a:1', 'wrong secret', silentLogger);
  nowMs = 20_000;
  assert.equal(refusals.reasonAt('a:1'), 'wrong secret');
  nowMs = 30_000;
  assert.equal(refusals.reasonAt('a:1'), null);
});
