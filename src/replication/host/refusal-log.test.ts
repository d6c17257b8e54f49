import assert from 'node:assert/strict';
import { test } from 'node:test';

import { recordingLogger } from '../../base/pure/logger.suite.ts';
import { RefusalLog } from './refusal-log.ts';

test('log() repeats a refusal only after a connection, and names the own certificate', () => {
  const [refusals, lines] = [new RefusalLog(), [] as string[]];
  const refuse = (): void => refusals.log('a:1', 'TLS: it has expired', recordingLogger(lines));
  refuse();
  refuse();
  assert.match(lines.join('\n'), /^error .*--peer-cert"\}$/);
  refusals.forget('a:1');
  refuse();
  assert.equal(lines.length, 2);
});
