// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { SURVIVOR_BUGS } from './bugs.ts';

test('each of SURVIVOR_BUGS is found', () => checkBugs(SURVIVOR_BUGS));
