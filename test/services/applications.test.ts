// Tier: service

import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { isolatedTest } from '../fault/isolated.ts';
import { NETWORK_NEEDS } from '../fault/network.ts';
import { actual } from './applications/actual.ts';
import { ghost } from './applications/ghost.ts';
import { runTrial } from './applications/trial.ts';

const FOLDER = process.env.APPLICATIONS ?? '';
const GHOST = join(FOLDER, 'ghost');
const ACTUAL = join(FOLDER, 'node_modules/@actual-app/sync-server');
const REFUSAL = join(FOLDER, 'ghost-refused.txt');
const INSTALL =
  'This test needs APPLICATIONS=FOLDER, test/services/applications/install-ghost, ' +
  'and in that folder: npm install @actual-app/sync-server';

const CLAIM = 'keeps every acknowledged action through ten kills and three cut-offs';

function declareTrial(name: string, application: ReturnType<typeof ghost>, installed: string) {
  isolatedTest({
    file: import.meta.filename,
    name: `${name} ${CLAIM}`,
    own: 'network',
    needs: NETWORK_NEEDS,
    scenario: () => {
      assert.ok(existsSync(installed), INSTALL);
      return runTrial(application);
    },
  });
}

if (existsSync(REFUSAL)) {
  const skip = `the registry refuses Ghost: ${readFileSync(REFUSAL, 'utf8').trim()}`;
  test(`Ghost ${CLAIM}`, { skip });
} else declareTrial('Ghost', ghost(GHOST), join(GHOST, 'node_modules/knex'));
declareTrial('Actual', actual(ACTUAL), ACTUAL);
