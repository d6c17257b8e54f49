// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { PROBLEM_BUGS } from './bugs.ts';

test('each of PROBLEM_BUGS is found', () => checkBugs(PROBLEM_BUGS));
