import assert from 'node:assert/strict';
import { test } from 'node:test';

import { resolveOptions } from '../options/table.ts';
import { recoverOptions } from './options.ts';

function preferenceOf(flags: Readonly<Record<string, string>>) {
  const sources = { flags: { data: '/data', ...flags }, env: {}, envPrefix: 'TEST_', file: null };
  return resolveOptions(recoverOptions, sources).prefer;
}

test('recover prefers no past by default', () => {
  assert.equal(preferenceOf({}), null);
});

for (const [prefer, all, byName] of [
  ['node', 'node', []],
  ['archive', 'archive', []],
  ['shop=node', null, [['shop', 'node']]],
  [
    'a=node, archive,b=archive',
    'archive',
    [
      ['a', 'node'],
      ['b', 'archive'],
    ],
  ],
  ['node=archive', null, [['node', 'archive']]],
  ['a=b=node', null, [['a=b', 'node']]],
] as const)
  test(`recover accepts --prefer ${prefer}`, () => {
    assert.deepEqual(preferenceOf({ prefer }), { all, byName });
  });

for (const [prefer, message] of [
  ['newer', /"newer" is not node, archive, NAME=node or NAME=archive/],
  ['shop=', /"shop=" is not node/],
  ['=node', /"=node" is not node/],
  ['node,', /a source is empty/],
  ['node,archive', /give either node or archive/],
  ['a=node,b=node,a=archive', /"a" has both node and archive\. Give only one of them/],
] as const)
  test(`recover rejects --prefer ${prefer}`, () => {
    assert.throws(() => preferenceOf({ prefer }), { code: 'configuration', message });
  });
