import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';

import { NO_XATTRS } from '../core/xattrs.ts';
import { entriesOf, type ExtendedFile, filesUnder, fingerprintOf } from './source-files.ts';

/** Calls `onFile` after a file was found, and before it is read. */
async function* walk(root: string, onFile: (file: Buffer) => void): AsyncIterable<ExtendedFile> {
  for await (const found of filesUnder(root, () => false)) {
    if (found.type === 'file') onFile(found.file);
    yield { ...found, xattrs: NO_XATTRS };
  }
}

test('files of any size are read whole, and have the fingerprint that 0.6 gives them', async () => {
  using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-source-`);
  const contents = new Map<string, Buffer>();
  const hash = createHash('sha256');
  for (const [at, size] of [0, 1, 512, 513, 65_536, 65_537, 1_048_577].entries()) {
    fs.mkdirSync(`${root.path}/${at}`);
    for (const [name, pattern] of Object.entries({ text: `file ${at} `, zeros: 0 })) {
      const content = Buffer.alloc(size, pattern);
      fs.writeFileSync(`${root.path}/${at}/${name}`, content);
      contents.set(`${at}/${name}`, content);
      hash.update(`${at}/${name}\0${size} null\0`).update(content);
    }
  }
  const files = (): AsyncIterable<ExtendedFile> => walk(root.path, () => {});
  assert.equal(await fingerprintOf(files(), 'zeros'), hash.digest('hex'));
  const found = new Map<string, Buffer>();
  for await (const { path, read } of entriesOf(files()))
    if (path.includes('/')) found.set(path, await buffer(read()));
  assert.deepEqual(found, contents);
});

test('a file that is replaced after it was found is refused', async () => {
  const replacements: ((file: Buffer) => void)[] = [
    () => {},
    (file) => fs.writeFileSync(file, 'cut'),
    (file) => fs.mkdirSync(file),
    (file) => fs.symlinkSync('../other', file),
  ];
  for (const replace of replacements) {
    using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-source-`);
    fs.mkdirSync(`${root.path}/data`);
    fs.writeFileSync(`${root.path}/data/file`, 'content');
    const files = walk(`${root.path}/data`, (file) => {
      fs.renameSync(file, `${root.path}/other`);
      replace(file);
    });
    await assert.rejects(fingerprintOf(files, 'zeros'), /has changed while it was read/);
  }
});
