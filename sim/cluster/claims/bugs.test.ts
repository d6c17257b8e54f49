// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { CLAIMS_BUGS } from './bugs.ts';

test('each of CLAIMS_BUGS is found', () => checkBugs(CLAIMS_BUGS));
