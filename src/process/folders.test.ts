import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

import { checkSettingsPaths } from '../base/system/settings-file.ts';
import { markServed, withoutLinks } from './folders.ts';

const MOUNTS = `1 0 8:1 / / rw - ext4 /dev/vda rw
2 1 8:1 /app/data /app/data ro - ext4 /dev/vda rw
3 2 0:50 / /app/data rw - fuse.quorlite data rw
4 1 0:50 /uploads /app/second rw - fuse.quorlite data rw
5 1 0:51 / /app/other rw - fuse.quorlite other rw
`;

test('withoutLinks() touches no bind mount of a volume that this process serves', (t) => {
  using _served = markServed('/app/data');
  // Other test files share this process.
  t.after(() => checkSettingsPaths(() => {}));
  t.mock.method(fs, 'readFileSync', () => MOUNTS);
  const lstat = t.mock.method(fs, 'lstatSync', () => undefined);
  assert.equal(
    withoutLinks('/app/second/a', () => false),
    null,
  );
  assert.deepEqual(
    lstat.mock.calls.map((call) => call.arguments[0]),
    ['/', '/app'],
  );
  assert.equal(
    withoutLinks('/app/other/a', () => false),
    '/app/other/a',
  );
});
