import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';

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
