import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';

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
  // The file keeps its first 32,768 bytes in memory. Write before, across and after that boundary.
  for (const at of [3, 32_761, 32_764, 40_000]) {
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
