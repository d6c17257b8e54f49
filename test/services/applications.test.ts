// Tier: service

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { isolatedTest } from '../fault/isolated.ts';
import { NETWORK_NEEDS } from '../fault/network.ts';
import { actual } from './applications/actual.ts';
import { ghost } from './applications/ghost.ts';
import { runTrial } from './applications/trial.ts';

const FOLDER = process.env.APPLICATIONS ?? '';
const GHOST = join(FOLDER, 'ghost');
const ACTUAL = join(FOLDER, 'node_modules/@actual-app/sync-server');
const INSTALL =
  'This test needs APPLICATIONS=FOLDER, and in that folder: npm install @actual-app/sync-server; ' +
  'npm pack ghost; tar xf ghost-*.tgz; mv package ghost; npx pnpm --dir ghost install --prod';

for (const [name, application, installed] of [
  ['Ghost', ghost(GHOST), join(GHOST, 'node_modules/knex')],
  ['Actual', actual(ACTUAL), ACTUAL],
] as const)
  isolatedTest({
    file: import.meta.filename,
    name: `${name} keeps every acknowledged action through ten kills and three cut-offs`,
    own: 'network',
    needs: NETWORK_NEEDS,
    scenario: () => {
      assert.ok(existsSync(installed), INSTALL);
      return runTrial(application);
    },
  });
