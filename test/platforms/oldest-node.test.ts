// Tier: long

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { run } from '../package/commands.ts';
import { DOWNLOADS } from './platform.ts';

test('the oldest Node and its types are those of "engines"', async () => {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const oldest = manifest.engines.node.replace('>=', '');
  assert.equal(await run(ROOT, `${DOWNLOADS}/oldest/node`, ['--version']), `v${oldest}.0\n`);
  assert(manifest.devDependencies['@oldest-types/node'].includes(`@${oldest}.`));
});
