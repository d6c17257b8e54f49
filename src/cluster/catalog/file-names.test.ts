import assert from 'node:assert/strict';
import { test } from 'node:test';

import { namesFor } from './file-names.ts';
import { checkName } from './names.ts';

test('namesFor() yields the base name, then the path, then the path with a hash', () => {
  const [short, long, hashed = ''] = namesFor('u/a+b/store.sqlite3');
  assert.deepEqual([short, long], ['store', 'u-a_b-store']);
  assert.match(hashed, /^u-a_b-store-[\da-f]{8}$/);
});

test('namesFor() yields only valid names, and none twice', () => {
  for (const path of ['a.db', '.db', '/-x/.db', `${'é/'.repeat(90)}a b`, `${'𝒜'.repeat(40)}.db`]) {
    const names = Iterator.from(namesFor(path)).take(20).toArray();
    for (const name of names) checkName(name);
    assert.equal(new Set(names).size, 20, path);
  }
});
