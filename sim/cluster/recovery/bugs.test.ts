// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { RECOVERY_BUGS } from './bugs.ts';

test('each of RECOVERY_BUGS is found', () => checkBugs(RECOVERY_BUGS));
