import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { beginNote, finishNote, NOTE, noteText } from './note.ts';

const VOLUME = { volume: 'files', id: 'a' };

test('beginNote() does not write through a link', async () => {
  using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-note-`);
  const folder = `${root.path}/files`;
  fs.mkdirSync(folder);
  fs.symlinkSync('../other', `${folder}/${NOTE}.new`);
  await beginNote(folder, VOLUME);
  assert.deepEqual(fs.readdirSync(root.path), ['files']);
});

test('finishNote() moves files only to a folder that beginNote() could have made', async () => {
  using root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-note-`);
  const folder = `${root.path}/files`;
  const other = `${root.path}/other`;
  for (const one of [folder, other]) fs.mkdirSync(one);
  fs.writeFileSync(`${folder}/a`, '');
  fs.symlinkSync(other, `${folder}/.before-quorlite`);
  for (const aside of [other, `${folder}/.before-quorlite`]) {
    fs.writeFileSync(`${folder}/${NOTE}.moving`, noteText({ ...VOLUME, aside }));
    await assert.rejects(finishNote(folder), /names another folder/);
  }
  await beginNote(folder, VOLUME);
  assert.deepEqual(fs.readdirSync(String(await finishNote(folder))), ['a']);
});
