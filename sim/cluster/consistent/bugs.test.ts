// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { CONSISTENT_BUGS } from './bugs.ts';

test('each of CONSISTENT_BUGS is found', () => checkBugs(CONSISTENT_BUGS));
