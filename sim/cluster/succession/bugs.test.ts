// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { SUCCESSION_BUGS } from './bugs.ts';

test('each of SUCCESSION_BUGS is found', () => checkBugs(SUCCESSION_BUGS));
