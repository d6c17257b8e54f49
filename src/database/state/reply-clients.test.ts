import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { ByteWriter } from '../../base/pure/bytes.ts';
import { type ReplyClient, ReplyClients, writeReplies } from './reply-clients.ts';

const step = fc.record({
  client: fc.nat(900),
  number: fc.nat(3),
  results: fc.option(fc.uint8Array({ maxLength: 4 })),
  shifts: fc.constantFrom(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 2),
});

test('ReplyClients equals a map in the order of the last writes, with many clients', async () => {
  const steps = fc.array(step, { minLength: 1500, maxLength: 1500 });
  const holds = fc.property(steps, (all) => {
    const clients = new ReplyClients();
    const model = new Map<string, ReplyClient>();
    for (const [at, { client, number, results, shifts }] of all.entries()) {
      const name = `ü€${client}`;
      assert.equal(clients.has(name), model.has(name));
      assert.deepEqual(clients.get(name), model.get(name));
      const expected = model.get(name) ?? { at, received: 0, replies: new Map() };
      expected.at = at;
      model.delete(name);
      model.set(name, expected);
      for (const one of [expected, clients.touch(name, at)]) {
        const key = { client: name, number, received: 0, since: 7, digest: 'd' };
        one.received++;
        one.replies.set(number, { key, results });
      }
      for (const oldest of model.entries().take(shifts)) {
        assert.deepEqual(clients.shift(), oldest);
        model.delete(oldest[0]);
      }
    }
    assert.ok(clients.size > 256, `only ${clients.size} clients`);
    assert.deepEqual([...clients.values()], [...model.values()]);
    const written = new ByteWriter();
    clients.writeTo(written);
    assert.deepEqual(written.view(), encodingOf(model));
  });
  await fc.assert(holds, { seed: 1, numRuns: 3, plugins: [fc.unbiased()], endOnFailure: true });
});

function encodingOf(model: ReadonlyMap<string, ReplyClient>): Uint8Array {
  const writer = new ByteWriter().varint(model.size);
  for (const { at, replies } of model.values())
    writeReplies(writer.varint(at), [...replies.values()]);
  return writer.view();
}
