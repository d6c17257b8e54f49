import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { PAGE_BYTES } from './base-file.ts';
import { RangeWriter, applyRanges, endOfRanges } from './ranges.ts';

/**
 * Memory for the pages `OLD`, `NEW` and `RESULT`, and for some spare pages. The spare pages
 * surround `RESULT`, so that tests can detect out-of-bounds writes.
 */
const memory = new SharedArrayBuffer(6 * PAGE_BYTES);
const pages = Buffer.from(memory);
const [OLD, NEW, RESULT] = [0, 1, 3];

/** Generates a page made of runs of equal bytes, like a real database page. */
const page = fc
  .array(fc.tuple(fc.nat(300), fc.nat(255)), { maxLength: 60 })
  .map((runs) => Buffer.concat(runs.map(([length, byte]) => Buffer.alloc(length, byte))))
  .map((bytes) => Buffer.concat([bytes, Buffer.alloc(PAGE_BYTES)]).subarray(0, PAGE_BYTES));

/** Generates edits to a page, each an offset and the bytes to write there. */
const edits = fc.array(fc.tuple(fc.nat(PAGE_BYTES - 1), fc.uint8Array({ maxLength: 40 })));

function difference(): { ranges: Uint8Array; isDifferent: boolean } {
  const writer = new RangeWriter(memory);
  writer.reserve();
  const isDifferent = writer.difference(OLD, NEW);
  return { isDifferent, ranges: writer.take() };
}

function checkRoundTrip(): void {
  const { ranges, isDifferent } = difference();
  assert.equal(isDifferent, pages.compare(pages, PAGE_BYTES, 2 * PAGE_BYTES, 0, PAGE_BYTES) !== 0);
  assert.ok(ranges.length <= PAGE_BYTES + 64);
  assert.equal(endOfRanges(ranges, 0), ranges.length);
  pages.copy(pages, RESULT * PAGE_BYTES, OLD * PAGE_BYTES, (OLD + 1) * PAGE_BYTES);
  for (const _time of ['once', 'twice']) {
    assert.equal(applyRanges(ranges, 0, pages, RESULT * PAGE_BYTES), ranges.length);
    const [from, to] = [RESULT * PAGE_BYTES, (RESULT + 1) * PAGE_BYTES];
    assert.equal(pages.compare(pages, PAGE_BYTES, 2 * PAGE_BYTES, from, to), 0);
  }
}

test('applyRanges() turns the old page into the new one, and is idempotent', async () => {
  const property = fc.property(page, page, edits, (before, other, changes) => {
    before.copy(pages, 0);
    other.copy(pages, PAGE_BYTES);
    checkRoundTrip();
    before.copy(pages, PAGE_BYTES);
    for (const [at, bytes] of changes)
      pages.set(bytes.subarray(0, PAGE_BYTES - at), PAGE_BYTES + at);
    checkRoundTrip();
  });
  await fc.assert(property, { numRuns: 300 });
});

test('RangeWriter outputs at most a page plus 64 bytes for any pattern of changes', () => {
  for (let length = 1; length < 10; length++) {
    for (let gap = 0; gap < 10; gap++) {
      pages.fill(0, 0, 2 * PAGE_BYTES);
      for (let at = 0; at < PAGE_BYTES; at++) {
        if (at % (length + gap) < length) pages[PAGE_BYTES + at] = 1;
      }
      checkRoundTrip();
    }
  }
});

test('endOfRanges() accepts nothing that applyRanges() would write outside the page', async () => {
  const property = fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
    const end = endOfRanges(bytes, 0);
    if (end === -1) return;
    pages.fill(0);
    assert.equal(applyRanges(bytes, 0, pages, RESULT * PAGE_BYTES), end);
    assert.ok(pages.subarray(0, RESULT * PAGE_BYTES).every((byte) => byte === 0));
    assert.ok(pages.subarray((RESULT + 1) * PAGE_BYTES).every((byte) => byte === 0));
  });
  await fc.assert(property, { numRuns: 20_000 });
});

test('endOfRanges() rejects ranges that exceed the page or are truncated', () => {
  assert.equal(endOfRanges(Uint8Array.of(1, 0, 7, 0), 0), 4);
  assert.equal(endOfRanges(Uint8Array.of(1, 0, 7), 0), -1);
  assert.equal(endOfRanges(Uint8Array.of(5, 0, 7, 0), 0), -1);
  assert.equal(endOfRanges(Uint8Array.of(1, 0xff, 0x1f, 7, 0), 0), 5);
  assert.equal(endOfRanges(Uint8Array.of(2, 0xff, 0x1f, 7, 7, 0), 0), -1);
  assert.equal(endOfRanges(new Uint8Array(), 0), -1);
});
