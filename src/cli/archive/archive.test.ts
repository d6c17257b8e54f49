import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { test } from 'node:test';

import { stdout } from '../../base/system/stdio.ts';
import { forkFrom } from '../../cluster/archive/branches/branches.suite.ts';
import { announceBranch, storeOfBranch } from '../../cluster/archive/branches/folders.ts';
import { ROOT } from '../../cluster/archive/branches/records.ts';
import { appendStep, beginLog, folderWith, spanNamed } from '../../cluster/archive/log.suite.ts';
import { openStore } from '../../cluster/archive/open-store.ts';
import { verify } from './archive.ts';
import { list } from './list.ts';

test('verify() and list() note an unfinished database or volume, and go on', async (t) => {
  const folder = fs.mkdtempSync(path.join(tmpdir(), 'quorlite-archive-'));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const url = `file://${folder}`;
  const log = await beginLog(openStore(url, t.signal));
  const all = Object.entries({
    unfilled: { volume: 'v/token' },
    folder: { volume: 'w', attached: { unfinished: true } },
    file: { volume: 'w/token' },
    last: {},
  });
  const empty = folderWith([spanNamed('1-a', { pageCount: 0 })]);
  for (const [at, [name, settings]] of all.entries()) {
    const lineage = `${'c'.repeat(12)}-${at}`;
    await appendStep(log, { databases: { [lineage]: { ...empty, name, lineage, settings } } });
  }
  const late = { ...folderWith([]), name: 'late', settings: {}, begins: 0 };
  let output = '';
  const write = process.stdout.write.bind(process.stdout);
  t.mock.method(process.stdout, 'write', (text: string | Uint8Array) => {
    // The test runner sends its own messages as bytes.
    if (typeof text !== 'string') return write(text);
    output += text;
    return true;
  });
  assert.equal(await verify({ archiveKey: null }, url), 0, output);
  assert.match(output, /^unfilled: ok\n.*\n {2}Note: .* filled[^]*^last: ok$/m);
  await appendStep(log, { databases: { 'c-9': late } });
  assert.equal(await list({ archiveKey: null, json: false }, url), 0);
  assert.match(output, /^late\n {2}Note: no copy of it has reached this branch$/m);
  assert.match(output, /^folder\n {2}Note: .*unfinished.*\nfile\n {2}Note: .*\nlast\n.*index 1/m);
});

test('list() gives the fields of the open branch that was written last', async (t) => {
  const folder = fs.mkdtempSync(path.join(tmpdir(), 'quorlite-archive-'));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const url = `file://${folder}`;
  const store = openStore(url, t.signal);
  const id = '0123456789ab';
  await appendStep(await beginLog(store), { cluster: 'production', timeMs: 3000 });
  await announceBranch(store, id);
  const step = { cluster: 'drill', timeMs: 2000, fork: forkFrom(ROOT, 1000) };
  await appendStep(await beginLog(storeOfBranch(store, id)), step);
  let output = '';
  t.mock.method(stdout, 'writeJson', (text: string) => void (output += text));
  assert.equal(await list({ archiveKey: null, json: true }, url), 0, output);
  assert.match(output, /^\{"cluster":"production","writtenAt":"1970-01-01T00:00:03/);
});
