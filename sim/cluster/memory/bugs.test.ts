// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { MEMORY_BUGS } from './bugs.ts';

test('each of MEMORY_BUGS is found', () => checkBugs(MEMORY_BUGS));
