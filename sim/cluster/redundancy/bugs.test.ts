// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { REDUNDANCY_BUGS } from './bugs.ts';

test('each of REDUNDANCY_BUGS is found', () => checkBugs(REDUNDANCY_BUGS));
