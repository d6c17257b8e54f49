// Tier: long

import assert from 'node:assert/strict';
import { join } from 'node:path';

import { MAIN, Program } from '../cluster/program.ts';
import { repetitions } from '../soak.ts';
import { processTests } from '../volume/volume-test.ts';

/** The copies are shared between the two settings of `--durability`. */
const COPIES = repetitions({ usual: 2, soak: 3 });

const test = processTests(import.meta.filename);

test('recover gives a whole and recent state when the survivor has missed a restore', async () => {
  const words = ['--rows', 'restore', '--copies', String(COPIES), '--cli', MAIN];
  await using trial = new Program(words, '', { script: join(import.meta.dirname, 'run.ts') });
  const { code, stdout, stderr } = await trial.ended();
  assert.equal(code, 0, `${stdout}${stderr}`);
  assert.match(stdout, new RegExp(`^0 of ${COPIES} copies are wrong`, 'm'));
});
