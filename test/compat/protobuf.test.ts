// Tier: long

/** Compares the two encodings of Hrana 3 through libSQL's own protocol client. */

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { LibraryCluster } from '../library/nodes.ts';
import { importClient, skip } from './clients.ts';

interface Hrana {
  readonly WAYS: Record<string, (address: string) => unknown>;
  readonly useEveryRequest: (
    client: unknown,
    values: readonly unknown[],
  ) => Promise<Record<string, unknown>>;
}

/** Lengths around those at which base64 or a varint changes its form. */
const LENGTHS = [0, 1, 2, 3, 4, 123, 124, 125, 126, 127, 128, 16_383, 16_384];
const FLOATS = [0, 1, -1.5, 0.1 + 0.2, 1e21, 5e-324, Number.MAX_VALUE];
const TEXTS = ['"', '\\', '\\"', 'a\0b', '\n\u001e', '<&>\u2028', 'é€😀', '"rows":[', '}]'];

const VALUES = [
  null,
  ...Array.from({ length: 64 }, (_, bits) => 2n ** BigInt(bits)).flatMap((n) => [n - 1n, -n]),
  ...FLOATS,
  ...TEXTS,
  ...LENGTHS.map((length) => 'x'.repeat(length)),
  ...LENGTHS.map((length) => Uint8Array.from({ length }, (_, at) => 255 - at)),
];

test('every request has the same outcome in protobuf as in JSON', { skip }, async () => {
  await using cluster = await LibraryCluster.start(1);
  const { WAYS, useEveryRequest } = (await importClient('hrana')) as Hrana;
  let expected: unknown;
  for (const [way, open] of Object.entries(WAYS)) {
    const seen = await useEveryRequest(open(cluster.urls[0] ?? ''), VALUES);
    assert.equal(seen['version'], 3, way);
    assert.deepEqual((seen['stored'] as { rows: unknown[][] }).rows.flat(), VALUES, way);
    expected ??= seen;
    assert.deepEqual(seen, expected, way);
  }
});
