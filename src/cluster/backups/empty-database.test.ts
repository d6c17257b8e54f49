import assert from 'node:assert/strict';
import { test } from 'node:test';

import { EXAMINED_MAX, warningOfEmpty } from './empty-database.ts';

test('warningOfEmpty() is silent only if it has found all other databases empty', async () => {
  const warn = (...names: string[]): Promise<string | null> =>
    warningOfEmpty('main', {
      names: () => Promise.resolve(['main', ...names]),
      hasData: (name) =>
        name === 'down' ? Promise.reject(new Error('no leader')) : Promise.resolve(name !== 'new'),
    });
  const many = Array.from({ length: EXAMINED_MAX }, () => 'new');
  const uncertain = 'The database main is empty, and others may have data.';
  const found = 'The database main is empty, but there is data in:';
  assert.equal(await warn(...many, 'quorlite-replicas'), null);
  assert.equal(await warn(...many, 'shop'), uncertain);
  assert.equal(await warn('new', 'down'), uncertain);
  assert.equal(await warn('shop', 'new', 'blog'), `${found} blog, shop.`);
  assert.equal(await warn('shop', 'down'), `${found} shop, and perhaps others.`);
});
