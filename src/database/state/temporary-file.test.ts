import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { temporaryDirectory } from '../../sqlite/pages/state.suite.ts';
import { TemporaryFile } from './temporary-file.ts';

test('TemporaryFile reads back its writes, and leaves no file behind', () => {
  const directory = temporaryDirectory();
  const bytes = Buffer.from('0123456789          ');
  const memory = new WebAssembly.Memory({ initial: 0 });
  const file = new TemporaryFile({ bytes, memory }, directory);
  const look = (offset: number, length: number): string => {
    bytes.fill(' ', 10);
    const count = file.read(10, length, offset);
    return bytes.toString('latin1', 10, 10 + count);
  };
  assert.deepEqual([look(0, 5), file.size()], ['', 0]);
  // The file keeps up to 262,144 bytes in memory. Write before, across and after that boundary.
  for (const at of [3, 262_137, 262_140, 900_000]) {
    file.write(0, 10, at);
    const seen = [look(at, 5), look(at + 7, 9), look(at + 10, 1), file.size()];
    assert.deepEqual(seen, ['01234', '789', '', at + 10]);
    file.truncate(at + 2);
    file.write(0, 1, at + 4);
    assert.deepEqual([look(at, 5), file.size()], ['01\x00\x000', at + 5]);
  }
  assert.deepEqual(fs.readdirSync(directory), []);
  file.close();
});

test('TemporaryFile behaves like an array of bytes', async () => {
  const directory = temporaryDirectory();
  const heap = { bytes: randomBytes(800_000), memory: new WebAssembly.Memory({ initial: 0 }) };
  const step = fc.record({
    kind: fc.constantFrom('write', 'append', 'truncate', 'scan'),
    offset: fc.nat(700_000),
    length: fc.integer({ min: 1, max: 300_000 }),
  });
  const property = fc.property(fc.array(step, { minLength: 12, maxLength: 12 }), (steps) => {
    const file = new TemporaryFile(heap, directory);
    const piece = Buffer.alloc(4096);
    let model = Buffer.alloc(0);
    for (const { kind, offset, length } of steps) {
      const at = kind === 'append' ? model.length : offset;
      if (kind === 'truncate') {
        file.truncate(at);
        model = Buffer.concat([model], at);
      } else if (kind === 'scan') {
        for (let next = at; next < at + length; next += piece.length) {
          const read = piece.subarray(0, file.copy(next, piece.length, piece, 0));
          assert.ok(read.equals(model.subarray(next, next + piece.length)));
        }
      } else {
        file.write(length, length, at);
        model = Buffer.concat([model], Math.max(model.length, at + length));
        heap.bytes.copy(model, at, length, 2 * length);
      }
      assert.equal(file.size(), model.length);
    }
    file.close();
  });
  await fc.assert(property, { numRuns: 60 });
});
