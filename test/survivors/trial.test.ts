// Tier: long

import assert from 'node:assert/strict';
import { join } from 'node:path';

import { MAIN, Program } from '../cluster/program.ts';
import { processTests } from '../volume/volume-test.ts';

const test = processTests(import.meta.filename);

test('recover gives a whole and recent state when the survivor has missed a restore', async () => {
  const words = ['--rows', 'restore', '--copies', '3', '--cli', MAIN];
  await using trial = new Program(words, '', { script: join(import.meta.dirname, 'run.ts') });
  const { code, stdout, stderr } = await trial.ended();
  assert.equal(code, 0, `${stdout}${stderr}`);
  assert.match(stdout, /^0 of 3 copies are wrong/m);
});
