// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { ABSENCE_BUGS } from './bugs.ts';

test('each of ABSENCE_BUGS is found', () => checkBugs(ABSENCE_BUGS));
