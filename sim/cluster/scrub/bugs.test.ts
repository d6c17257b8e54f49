// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { SCRUB_BUGS } from './bugs.ts';

test('each of SCRUB_BUGS is found', () => checkBugs(SCRUB_BUGS));
