// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { CLONE_BUGS } from './bugs.ts';

test('each of CLONE_BUGS is found', () => checkBugs(CLONE_BUGS));
