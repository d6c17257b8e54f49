import assert from 'node:assert/strict';
import { readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';

import { SpillFile } from './spill-file.ts';
import { temporaryDirectory } from './state.suite.ts';

test('a private file does not write through a link that has its name', () => {
  const directory = temporaryDirectory();
  writeFileSync(`${directory}/other`, 'untouched');
  symlinkSync('other', `${directory}/spill`);
  const file = new SpillFile(`${directory}/spill`);
  file.isPrivate = true;
  file.write(0, 4, Buffer.from('page'), 0);
  file.close();
  assert.equal(readFileSync(`${directory}/other`, 'utf8'), 'untouched');
  assert.deepEqual(readdirSync(directory), ['other', 'spill']);
});

test('read() sees a change just ahead of a scan, also through another handle', () => {
  const path = `${temporaryDirectory()}/spill`;
  const writer = new SpillFile(path);
  for (const reader of [new SpillFile(path), writer]) {
    const read = Buffer.alloc(10);
    writer.write(0, 10, Buffer.from('0123456789'), 0);
    for (let at = 0; at < 9; at++) reader.read(at, 1, read, at);
    writer.write(9, 1, Buffer.from('x'), 0);
    reader.read(9, 1, read, 9);
    assert.equal(read.toString(), '012345678x');
    reader.close();
  }
});
