import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import { test } from 'node:test';

import { Handles } from './handles.ts';

test('Handles.setOutdated() outdates all snapshots while the disk refuses overwrites', (t) => {
  const directory = fs.mkdtempSync(`${os.tmpdir()}/quorlite-handles-`);
  t.after(() => fs.rmSync(directory, { recursive: true }));
  const path = `${directory}/outdated`;
  const current = (): number[] => [0, 1, 2].filter((at) => fs.readFileSync(path)[at] === 0);
  const handles = new Handles(path);
  t.after(() => handles.close());
  handles.setOutdated(0, false);
  handles.setOutdated(1, false);
  assert.deepEqual(current(), [0, 1]);

  const refusal = t.mock.method(fs, 'writeSync', () => {
    throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
  });
  handles.setOutdated(1, true);
  handles.setOutdated(2, false);
  refusal.mock.restore();
  assert.deepEqual(current(), []);

  handles.setOutdated(2, false);
  assert.deepEqual(current(), [2]);
});
