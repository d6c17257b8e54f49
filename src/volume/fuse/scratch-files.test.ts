import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

import { checksum } from '../../base/disk/crc.ts';
import { PAGE_BYTES, type PagePlace } from '../core/protocol.ts';
import { readLentPages } from './lent-pages.ts';
import { ScratchFiles } from './scratch-files.ts';

const MIB = 1_048_576;

function scratchOf(t: TestContext): { directory: string; scratch: ScratchFiles } {
  const directory = fs.mkdtempSync(join(tmpdir(), 'quorlite-scratch-'));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  return { directory, scratch: new ScratchFiles(directory, 16 * MIB) };
}

test('a scratch file keeps its bytes and holes while it grows from memory to the disk', (t) => {
  const { directory, scratch } = scratchOf(t);
  const model = Buffer.alloc(8 * MIB);
  for (const position of [0, 30_000, 10, MIB, 7 * MIB, 2 * MIB]) {
    const data = randomBytes(5000);
    scratch.write(2, position, data);
    scratch.resize(2, position + 4000);
    scratch.resize(2, position + 9000);
    model.set(data, position);
    model.fill(0, position + 4000);
    for (const start of [0, position + 1, 7.5 * MIB]) {
      const read = scratch.read(2, { position: start, length: model.length - start });
      assert.ok(model.subarray(start).equals(read));
    }
    assert.deepEqual(fs.readdirSync(directory), position > MIB ? ['2'] : []);
  }
  scratch.remove(2);
  assert.deepEqual([...scratch.read(2, { position: 0, length: 3 })], [0, 0, 0]);
  assert.deepEqual(fs.readdirSync(directory), []);
});

test('scratch files share a limit on memory, and give theirs back', (t) => {
  const { directory, scratch } = scratchOf(t);
  for (const ino of [1, 2, 3, 4]) scratch.write(ino, 5 * MIB, Uint8Array.of(ino));
  scratch.remove(1);
  scratch.resize(2, 0);
  for (const ino of [5, 6, 7]) scratch.write(ino, 5 * MIB, Uint8Array.of(ino));
  assert.deepEqual(fs.readdirSync(directory).sort(), ['4', '7']);
  for (const ino of [4, 7]) scratch.remove(ino);
});

test('keepOnDisk() puts even a small write on the disk', (t) => {
  const { scratch } = scratchOf(t);
  const path = scratch.keepOnDisk(2);
  scratch.write(2, 0, Buffer.from('kept'));
  assert.equal(fs.readFileSync(path, 'utf8'), 'kept');
  scratch.remove(2);
});

test('more files than have a window keep their bytes through any calls, and lend them', (t) => {
  const { directory } = scratchOf(t);
  const scratch = new ScratchFiles(directory, MIB);
  let state = 1;
  const below = (limit: number): number => (state = (state * 48_271) % 2_147_483_647) % limit;
  const source = randomBytes(MIB);
  const files = Array.from({ length: 11 }, (_, ino) => ({ ino, model: Buffer.alloc(MIB), end: 0 }));
  for (let turn = 0; turn < 400; turn++) {
    const file = files[below(files.length)] as (typeof files)[number];
    const { ino, model } = file;
    for (let calls = below(40); calls > 0; calls--) {
      const length = [1, 24, 4096, 4120, 60_000, 300_000][below(6)] as number;
      const near = Math.max(0, file.end - ([0, 0, 0, -24, 4120][below(5)] as number));
      const position = (below(8) === 0 ? below(MIB) : near) % (MIB - Math.max(length, PAGE_BYTES));
      const expected = model.subarray(position, position + length);
      const call = below(100);
      file.end = position + length;
      if (call < 50) {
        source.copy(expected, 0, below(MIB - length));
        scratch.write(ino, position, expected);
      } else if (call < 70) assert.ok(expected.equals(scratch.view(ino, { position, length })));
      else if (call < 93) assert.ok(expected.equals(scratch.read(ino, { position, length })));
      else if (call < 97) {
        const size = call === 93 ? 0 : position;
        scratch.resize(ino, size);
        model.fill(0, size);
      } else {
        const places = [position, 0].map((at) => ({ ino, position: at }));
        const pages = places.map((place) => model.subarray(place.position).subarray(0, PAGE_BYTES));
        assert.equal(scratch.lend(places), checksum(Buffer.concat(pages)));
        assert.deepEqual(lentPages(directory, places), pages);
      }
    }
  }
  for (const { ino, model } of files) {
    assert.ok(model.equals(scratch.read(ino, { position: 0, length: MIB })));
    scratch.remove(ino);
  }
  assert.deepEqual(fs.readdirSync(directory), []);
});

test('readLentPages() reads only files of the directory that exist and are no links', (t) => {
  const { directory } = scratchOf(t);
  fs.writeFileSync(join(directory, 'other'), 'text');
  fs.symlinkSync('other', join(directory, '2'));
  const read = (ino: unknown) => () => lentPages(directory, [{ ino: ino as number, position: 0 }]);
  assert.throws(read(2), /Cannot read a large commit .*ELOOP/);
  assert.throws(read(3), /Cannot read a large commit .*ENOENT/);
  assert.throws(read('other'), /other is not the number of an inode/);
});

function lentPages(directory: string, places: readonly PagePlace[]): Buffer[] {
  return Array.from(readLentPages(directory, places), (page) => Buffer.from(page));
}
