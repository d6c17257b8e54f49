import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MountMarks } from './mount-marks.ts';

test('MountMarks keeps the marks of mounted and of recent volumes, and no others', () => {
  const marks = new MountMarks((volume) => volume === 'shop');
  const shop = marks.draw('7', ['shop']);
  const backups = Array.from({ length: 1500 }, (_, at) => marks.draw('7', [`backup-${at}`]));
  assert.deepEqual(marks.taken, [shop, ...backups.slice(-999)]);
  assert.equal(new Set(marks.taken).size, 1000);
});
