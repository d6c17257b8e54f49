import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { holdsData } from './bound-data.ts';
import { parseMountTable } from './mount-table.ts';

test('holdsData() counts only files with content, in the mount itself', () => {
  using folder = fs.mkdtempDisposableSync(`${tmpdir()}/größe-`);
  const top = folder.path;
  const mounts = parseMountTable(`2 1 0:2 / ${top}/other rw - tmpfs none rw`);
  const view = { pid: process.pid, mounts };
  fs.mkdirSync(`${top}/other`);
  fs.mkdirSync(`${top}/ä/b`, { recursive: true });
  fs.writeFileSync(`${top}/other/file`, 'x');
  fs.writeFileSync(`${top}/.gitkeep`, '');
  fs.symlinkSync('other', `${top}/link`);
  for (const point of [top, `${top}/other/file`, `${top}/gone`])
    assert.equal(holdsData(view, point), false, point);
  fs.writeFileSync(`${top}/ä/b/photo`, 'x');
  assert.equal(holdsData(view, top), true);
});
