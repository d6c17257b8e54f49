import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { PAGE_BYTES } from './base-file.ts';
import { ReadAhead } from './read-ahead.ts';

const PAGES = 200;

/** A file whose pages are filled with their numbers, and in which `badPage` cannot be read. */
function setUp(badPage = -1) {
  const content = Buffer.alloc(PAGES * PAGE_BYTES);
  for (let at = 0; at < PAGES; at++) content.fill(at, at * PAGE_BYTES, (at + 1) * PAGE_BYTES);
  const state = { writeSequence: 0, calls: 0, bytes: 0 };
  const read = (into: Uint8Array, position: number): number => {
    const bad = badPage * PAGE_BYTES;
    if (bad >= position && bad < position + into.length) throw new Error('EIO');
    state.calls++;
    state.bytes += into.length;
    return position >= content.length ? 0 : content.copy(into, 0, position);
  };
  const reader = new ReadAhead({ read }, state);
  const check = (at: number): void => {
    const page = Buffer.alloc(PAGE_BYTES);
    const length = reader.read(page, at * PAGE_BYTES);
    assert(
      page.subarray(0, length).equals(content.subarray(at * PAGE_BYTES, (at + 1) * PAGE_BYTES)),
    );
  };
  return { content, state, check };
}

test('ReadAhead reads a scan in few calls, and scattered pages alone', () => {
  const scan = setUp();
  for (let at = 0; at <= PAGES; at++) scan.check(at);
  assert(scan.state.calls <= 12, String(scan.state.calls));
  const scattered = setUp();
  for (let at = 0; at < 100; at++) scattered.check((at * 37) % PAGES);
  assert.equal(scattered.state.bytes, 100 * PAGE_BYTES);
});

test('ReadAhead goes on with a scan that looks up other pages in between', () => {
  const { state, check } = setUp();
  for (let at = 0; at < 100; at++) {
    check(at);
    if (at > 0) check(PAGES - 1 - (at % 50));
  }
  assert(state.calls <= 110, String(state.calls));
});

test('ReadAhead returns what the file has now, also in the middle of a write', async () => {
  const step = fc.tuple(fc.integer({ min: -3, max: 5 }), fc.nat(9));
  await fc.assert(
    fc.property(fc.array(step, { minLength: 50, maxLength: 100 }), (steps) => {
      const { content, state, check } = setUp();
      let at = 0;
      for (const [count, [move, action]] of steps.entries()) {
        if (action === 0) state.writeSequence++;
        at = Math.max(0, at + move);
        if (state.writeSequence % 2 === 1) content.fill(count);
        check(at);
      }
    }),
    { numRuns: 20 },
  );
});

test('ReadAhead reads the pages before a bad sector', () => {
  const { check } = setUp(50);
  for (let at = 0; at < 50; at++) check(at);
  assert.throws(() => check(50), /EIO/);
});
