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
