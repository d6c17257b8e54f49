import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MODE } from '../../core/inode.ts';
import { emptyRoot, ownedBy } from './creation.ts';

const BEFORE = { uid: 1000, gid: 1001 };
const OWNER = { uid: 0, gid: 7 };

for (const [does, owner, type, permissions] of [
  ['clears the set-id bits of a file that gets an owner', OWNER, MODE.file, 0o1755],
  ['keeps the set-id bits of a directory', OWNER, MODE.directory, 0o7755],
  ['changes nothing without an owner', null, MODE.file, 0o7755],
] as const)
  test(`ownedBy() ${does}`, async () => {
    const entry = emptyRoot(0);
    const attributes = { ...entry.attributes, ...BEFORE, mode: type | 0o7755 };
    const [owned] = await Array.fromAsync(ownedBy(owner, [{ ...entry, attributes }]));
    assert.deepEqual(owned?.attributes, { ...attributes, ...owner, mode: type | permissions });
  });
