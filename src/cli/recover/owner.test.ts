import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { keepOwner } from './owner.ts';

const skip = process.getuid?.() !== 0 && 'it needs root';

test("keepOwner() gives root's new files away, but none that a link leads to", { skip }, () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-owner-`);
  const data = `${folder.path}/data`;
  fs.mkdirSync(`${data}/volumes`, { recursive: true });
  fs.chownSync(data, 1234, 1234);
  fs.writeFileSync(`${folder.path}/secret`, '');
  fs.linkSync(`${folder.path}/secret`, `${data}/hard`);
  fs.symlinkSync('..', `${data}/soft`);
  {
    using _owner = keepOwner(data);
    fs.mkdirSync(`${data}/history`);
    fs.writeFileSync(`${data}/history/1`, '');
  }
  const names = ['history', 'history/1', 'volumes', 'hard', 'soft'];
  assert.deepEqual(
    names.map((name) => fs.statSync(`${data}/${name}`).uid),
    [1234, 1234, 0, 0, 0],
  );
});
