import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';

import { checksum } from '../../base/disk/crc.ts';
import { isTransient } from '../../base/system/failures.ts';
import { pageAt } from '../core/page-set.ts';
import { PAGE_BYTES } from '../core/protocol.ts';
import { LentPart } from './lent-part.ts';
import { partOf } from './page-parts.ts';

test('a LentPart gives its pages at each read, and fails for good once a bit has changed', () => {
  const file = randomBytes(2 * PAGE_BYTES);
  const places = { numbers: [5, 9], inos: [2, 2], positions: [0, PAGE_BYTES], sum: checksum(file) };
  const part = new LentPart(
    { kind: 'stage', token: 'a', ...places, isFirst: true, bookedBytes: 0 },
    (asked) => [...asked].map(({ position }) => pageAt(file, position / PAGE_BYTES)),
  );
  const expected = partOf(places.numbers.map((page, at) => [page, pageAt(file, at)]));
  assert.deepEqual([part.read(), part.read()], [expected, expected]);
  file.writeUInt8(file.readUInt8(5000) ^ 1, 5000);
  assert.throws(
    () => part.read(),
    (error: Error) => error.message.includes('have changed') && !isTransient(error),
  );
});
