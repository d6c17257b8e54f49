// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../cluster/search/checks.suite.ts';
import { SIDECAR_BUGS } from './bugs.ts';

test('each of SIDECAR_BUGS is found', () => checkBugs(SIDECAR_BUGS));
