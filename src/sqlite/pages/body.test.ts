import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { PAGE_BYTES } from './base-file.ts';
import { BodyReader, BodyWriter, isBody } from './body.ts';

/** Room for three pages: a page of zeros, then the old and the new version of a changed page. */
const memory = new SharedArrayBuffer(3 * PAGE_BYTES);
const pages = Buffer.from(memory);

function writeSample(): Uint8Array {
  pages.fill(0);
  pages.fill(7, PAGE_BYTES, 2 * PAGE_BYTES);
  pages.fill(7, 2 * PAGE_BYTES);
  pages.write('quorlite', 2 * PAGE_BYTES + 300);
  const writer = new BodyWriter(memory);
  assert.equal(writer.add(3, 1, 2), true);
  assert.equal(writer.add(4, 1, 1), false);
  assert.equal(writer.add(70, 0, 0), true);
  return writer.take();
}

test('BodyWriter matches the golden bytes', () => {
  // Each page starts with a varint: 2 × (page number - previous page number), plus 1 if the page is
  // new. Each page ends with 00.
  // Page 3: 06 (2 × 3), then the length 8, the offset 300 (ac02), and the 8 changed bytes.
  // Page 70, which is new and has no changed bytes: 8701 (2 × 67 + 1).
  const golden = ['06', '08', 'ac02', Buffer.from('quorlite').toString('hex'), '00', '8701', '00'];
  assert.equal(Buffer.from(writeSample()).toString('hex'), golden.join(''));
});

test('BodyReader finds the pages that BodyWriter wrote', () => {
  const reader = new BodyReader(writeSample());
  const found: unknown[] = [];
  while (reader.next()) {
    found.push([reader.page, reader.isNew]);
    assert.ok(reader.skip());
  }
  assert.ok(reader.isAtEnd);
  assert.deepEqual(found, [
    [3, false],
    [70, true],
  ]);
});

test('isBody() rejects truncated bodies and nonexistent pages', () => {
  const body = writeSample();
  assert.equal(isBody(body, 3), true);
  assert.equal(isBody(body, 2), false);
  // `body` encodes the changes to two pages. A truncated copy is valid only if it ends right after
  // the first page's changes, which take 13 bytes.
  for (let length = 1; length < body.length; length++) {
    assert.equal(isBody(body.subarray(0, length), 3), length === 13, `${length} bytes`);
  }
});

test('isBody() rejects reserved page headers, and page numbers that are too large', () => {
  assert.equal(isBody(Uint8Array.of(0, 0), 9), false);
  assert.equal(isBody(Uint8Array.of(1, 0), 9), false);
  assert.equal(isBody(Uint8Array.of(2, 0), 9), true);
  // The highest valid page number is 2^24.
  assert.equal(isBody(Uint8Array.of(0x81, 0x80, 0x80, 0x10, 0), 9), true);
  assert.equal(isBody(Uint8Array.of(0x83, 0x80, 0x80, 0x10, 0), 9), false);
  assert.equal(isBody(Uint8Array.of(0x81, 0x80, 0x80, 0x80, 0x80, 0x80, 0, 0), 9), false);
});

test('isBody() never throws on arbitrary bytes', async () => {
  const property = fc.property(fc.uint8Array({ maxLength: 100 }), fc.nat(300), (bytes, count) => {
    if (!isBody(bytes, count)) return;
    const reader = new BodyReader(bytes);
    let last = 0;
    while (reader.next()) {
      assert.ok(reader.page > last);
      assert.ok(reader.isNew || reader.page <= count);
      last = reader.page;
      reader.apply(pages, PAGE_BYTES);
    }
    assert.ok(reader.isAtEnd);
  });
  await fc.assert(property, { numRuns: 20_000 });
});
