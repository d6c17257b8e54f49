// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { KEEP_FREE_BUGS } from './bugs.ts';

test('each of KEEP_FREE_BUGS is found', () => checkBugs(KEEP_FREE_BUGS));
