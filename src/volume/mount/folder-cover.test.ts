import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { silentLogger } from '../../base/pure/logger.ts';
import { FolderCover } from './folder-cover.ts';
import { NOTE } from './note.ts';

for (const [what, isMountedMeanwhile, mode] of [
  ['takes the write permission from a bare folder', false, 0o500],
  ['leaves the mode of a volume that is mounted while it looks for the note', true, 0o700],
] as const)
  test(`FolderCover.apply() ${what}`, async (t) => {
    using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-cover-`);
    const folder = fs.realpathSync(root.path);
    fs.writeFileSync(`${folder}/${NOTE}`, '');
    const cover = new FolderCover(folder, { mayCover: false, logger: silentLogger });
    const { lstat } = fs.promises;
    const { readFileSync } = fs;
    const mount = `90 1 0:90 / ${folder} rw - fuse.quorlite quorlite:data:1 rw\n`;
    const readMounted = (file: string, encoding: 'utf8'): string =>
      file === '/proc/self/mountinfo' ? mount : readFileSync(file, encoding);
    t.mock.method(fs.promises, 'lstat', async (file: string) => {
      const found = await lstat(file);
      if (isMountedMeanwhile) t.mock.method(fs, 'readFileSync', readMounted);
      return found;
    });
    await cover.apply();
    const found = fs.statSync(folder).mode & 0o777;
    fs.chmodSync(folder, 0o700);
    assert.equal(found, mode);
  });

test('FolderCover.during() keeps a look from taking the permission of a mount', async () => {
  using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-cover-`);
  const folder = `${fs.realpathSync(root.path)}/mounted`;
  const other = `${fs.realpathSync(root.path)}/other`;
  const coverOf = (path: string): FolderCover => {
    fs.mkdirSync(path, 0o700);
    fs.writeFileSync(`${path}/${NOTE}`, '');
    return new FolderCover(path, { mayCover: false, logger: silentLogger });
  };
  const modeNow = (): number => fs.statSync(folder).mode & 0o777;
  const cover = coverOf(folder);
  const { look, seen } = await cover.during(async () => {
    const applied = cover.apply();
    // A later look at another folder shows how long one takes.
    await coverOf(other).apply();
    return { look: applied, seen: modeNow() };
  });
  await look;
  const later = modeNow();
  for (const path of [folder, other]) fs.chmodSync(path, 0o700);
  assert.deepEqual([seen, later], [0o700, 0o500]);
});
