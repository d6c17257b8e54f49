import assert from 'node:assert/strict';
import { test } from 'node:test';

import { appendStep, beginLog, folderWith, memoryStore } from './log.suite.ts';
import type { Step } from './manifest.ts';
import { decodeHeader, readHeader } from './objects.ts';
import { Reader } from './reader.ts';

/** What release 0.8 has added to a log object. */
const ADDED = {
  appVersion: '2.0.0',
  mark: { serial: 1, hash: 'ab' },
  databases: { 'c-1': { ...folderWith([]), isLeftOut: true } },
} as const satisfies Partial<Step>;

const NAME = 'log/000000000001';

/** That object, as release 0.8 has written it. Later releases must read these bytes. */
const GOLDEN =
  '1QAAAGjnuLgmACO/fO9mL1oBFx8otS/9YBMA3QUA8owlHXA1agOFQxK7Ntk0Maz7qYEHYvUJBI3gLc4DqHpCz8Fw' +
  '515sbsWdC5ud4OaxLD3wdwQjQmHa5Dv3gcXl9mJQDAi/K5N4U6Bp8PY8ubbvvQI6SQBOiialliKJaOYiTXw7GO6s' +
  '2PDteWIpJqFo6k6+3RAgBVOTun0TUUzyey6ohgDduXMyHtiI3Iw7F3JJfTv6fbN5KXQnDQA7Uhgfx5rmwpg0ZB4B' +
  'VnkyWGgxFBOL6gir+rO5bVpLGQ==';

test('Reader reads the golden bytes of a left-out volume, a mark and a version', async () => {
  const objects = new Map<string, Uint8Array>();
  const { store } = (await beginLog(memoryStore(objects))).output;
  objects.set(NAME, Buffer.from(GOLDEN, 'base64'));
  const { manifest, damage } = await Reader.open(store);
  const { appVersion, marks: [mark] = [], databases } = manifest;
  assert.equal(damage, null);
  assert.deepEqual({ appVersion, mark, databases }, ADDED);
});

test('LogWriter writes the header of the golden bytes', async () => {
  const objects = new Map<string, Uint8Array>();
  const log = await beginLog(memoryStore(objects));
  await appendStep(log, ADDED);
  const { store } = log.output;
  // Another version of zstd may compress the same header differently.
  const [written] = await readHeader(store, NAME);
  const [golden] = decodeHeader(store, NAME, Buffer.from(GOLDEN, 'base64'));
  assert.deepEqual(written, golden);
});
