import assert from 'node:assert/strict';
import { appendFile, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';

import { openFile } from './file-target.ts';

test('send() starts a new line after a partly written message', async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/quorlite-file-target-`);
  t.after(() => rm(directory, { recursive: true }));
  const send = async (text: string): Promise<void> => {
    const target = await openFile('out', { database: 'main', sinkId: 'a', directory });
    await target.send({ messages: [{ id: '', table: null, text }], body: '' }, t.signal);
    await target.close();
  };
  await send('[1]');
  await appendFile(`${directory}/sinks/out`, '[2');
  await send('[2]');
  await send('[3]');
  assert.equal(await readFile(`${directory}/sinks/out`, 'utf8'), '[1]\n[2\n[2]\n[3]\n');
});
