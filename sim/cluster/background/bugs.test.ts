// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { BACKGROUND_BUGS } from './bugs.ts';

test('each of BACKGROUND_BUGS is found', () => checkBugs(BACKGROUND_BUGS));
