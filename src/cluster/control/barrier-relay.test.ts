import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QuorliteError } from '../../base/pure/errors.ts';
import { emptyIfOlder } from './barrier-relay.ts';
import type { Parts } from './parts.ts';

const NO_HANDLER = new QuorliteError('not-ready', 'No handler for request type 132');

/** Returns the handler for a peer that has announced this format. */
function handlerFor(format: number | null): (error: unknown) => Uint8Array {
  const node = { members: [{ id: 'n2', incarnation: 'i2' }], host: { formatOf: () => format } };
  return emptyIfOlder({ node } as unknown as Parts, 'n2');
}

test('emptyIfOlder() answers for a node of release 0.7 that lacks the handler', () => {
  assert.equal(handlerFor(7)(NO_HANDLER).length, 0);
});

test('emptyIfOlder() throws if the release is later or unknown, or the node is away', () => {
  const away = new QuorliteError('unavailable', 'n2 does not answer');
  assert.throws(() => handlerFor(8)(NO_HANDLER), NO_HANDLER);
  assert.throws(() => handlerFor(null)(NO_HANDLER), NO_HANDLER);
  assert.throws(() => handlerFor(7)(away), away);
});
