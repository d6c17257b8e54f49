import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { nameOfBytes } from '../tables/metadata-schema.ts';
import { parseSpelledPath, spell, unspell } from './spelling.ts';

test('spell() keeps text, and escapes what is invalid or could mislead', () => {
  const name = nameOfBytes(Buffer.from('<b>é😀 \\x41\n\x1b\u009b\u202e'));
  assert.equal(
    spell(`${name}\xe9\xed\xa0\x80`),
    String.raw`<b>é😀 \\x41\x0a\x1b\xc2\x9b\xe2\x80\xae\xe9\xed\xa0\x80`,
  );
});

test('unspell() returns the bytes of any name', async () => {
  const part = fc.oneof(
    fc.uint8Array().map(nameOfBytes),
    fc.constantFrom('\\', 'x41', '\xef\xbb\xbf'),
  );
  await fc.assert(
    fc.property(fc.array(part), (parts) => unspell(spell(parts.join(''))) === parts.join('')),
  );
});

test('parseSpelledPath() refuses to go up, however that is spelled', () => {
  assert.deepEqual(parseSpelledPath('/a/./b\\c/'), ['a', 'b\\c']);
  assert.throws(() => parseSpelledPath('a\\x2f.\\x2e'), /within the volume/);
});
