import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodePositionReport } from './peer-processes.ts';

test('encodePositionReport() writes the golden bytes', () => {
  assert.deepEqual([...encodePositionReport({ position: 300, wentBack: false })], [0xac, 2, 0]);
  assert.deepEqual([...encodePositionReport({ position: 0, wentBack: true })], [0, 1]);
});
