import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { fromHex, toHex } from '../../base/pure/bytes.ts';
import { EMPTY_CONFIG, decodeConfig, encodeConfig } from './config-codec.ts';
import type { Config } from './config.ts';
import { configOf, memberOf } from './testing/cluster.suite.ts';

const names = fc.array(fc.string({ maxLength: 12 }), { maxLength: 5 });
const member = fc.string({ maxLength: 12 }).map((id) => memberOf(id, 'ab'));
const config: fc.Arbitrary<Config> = fc
  .tuple(fc.tuple(names, names, names, names), fc.boolean(), fc.array(member, { maxLength: 5 }))
  .map(([[voters, votersOutgoing, learners, learnersNext], autoLeave, members]) => ({
    voters,
    votersOutgoing,
    learners,
    learnersNext,
    autoLeave,
    members,
    ...(learners.length > 0 && { departed: learners.map((id) => ({ id, incarnation: 'cd' })) }),
  }));

test('decodeConfig() reverses encodeConfig()', async () => {
  await fc.assert(
    fc.property(config, (original) => {
      assert.deepEqual(decodeConfig(encodeConfig(original)), original);
    }),
  );
});

test('decodeConfig() rejects truncated or malformed input without throwing', async () => {
  const bytes = encodeConfig(configOf(['n1', 'n2'], ['n3']));
  for (let length = 0; length < bytes.length; length++) {
    assert.equal(decodeConfig(bytes.slice(0, length)), null);
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (noise) => {
      decodeConfig(noise);
    }),
  );
});

test('decodeConfig() skips unknown fields at the end of a member or of the configuration', () => {
  const config = configOf(['a']);
  const known = toHex(encodeConfig(config));
  const member = '0c0161013103613a3103613a32';
  assert.ok(known.endsWith(member));
  const newer = `${known.slice(0, -member.length)}0f${member.slice(2)}0000ff00ffff`;
  assert.deepEqual(decodeConfig(fromHex(newer)), { ...config, departed: [] });
});

test('role and zone are encoded only if they differ from the defaults', () => {
  const config = configOf(['a'], ['b']);
  const [a, b] = config.members;
  assert.ok(a !== undefined && b !== undefined);
  const members = [
    { ...a, zone: 'x' },
    { ...b, role: 'standby' as const },
  ];
  const bytes = encodeConfig({ ...config, members });
  assert.deepEqual(decodeConfig(bytes)?.members, members);
  assert.match(toHex(bytes), /0f0161013103613a3103613a320001780e0162013103623a3103623a320200$/);
  const leaving = decodeConfig(fromHex(toHex(bytes).replace(/0200$/, '0400')));
  assert.equal(leaving?.members[1]?.role, 'leaving');
  const later = toHex(bytes).replace(/0200$/, '6300');
  assert.equal(
    decodeConfig(fromHex(later))?.members[1]?.role,
    'replica',
    'an unknown role must not vote',
  );
});

test('encodeConfig() output matches the recorded bytes of the storage format', () => {
  assert.equal(toHex(encodeConfig(EMPTY_CONFIG)), '01000000000000');
  assert.equal(
    toHex(encodeConfig(configOf(['a'], ['b']))),
    '01010161000101620000020c0161013103613a3103613a320c0162013103623a3103623a32',
  );
  const departed = [{ id: 'c', incarnation: '1' }];
  assert.equal(toHex(encodeConfig({ ...EMPTY_CONFIG, departed })), '010000000000000101630131');
});
