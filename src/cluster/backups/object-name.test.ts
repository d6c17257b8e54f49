import assert from 'node:assert/strict';
import { test } from 'node:test';

import { belongsTo, prefixed, recordName, timed } from './object-name.ts';

test('belongsTo() matches timestamped backups, but not those of other databases', () => {
  const name = prefixed('a/b.db', 'shop');
  const object = timed(name, new Date('2026-01-31T23:59:58.765Z'));
  assert.deepEqual([name, object], ['a/shop_b.db', 'a/20260131235958_shop_b.db']);
  const others = ['a/b.db', 'shop_b.db', 'a/20260131235958_b.db', 'a/x_shop_b.db'];
  assert.deepEqual(
    [object, name, recordName(name), ...others].filter((one) => belongsTo(name, one)),
    [object, name, recordName(name)],
  );
});
