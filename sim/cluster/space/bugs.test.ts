// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { SPACE_BUGS } from './bugs.ts';

test('each of SPACE_BUGS is found', () => checkBugs(SPACE_BUGS));
