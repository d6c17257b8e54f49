// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { MANAGE_BUGS } from './bugs.ts';

test('each of MANAGE_BUGS is found', () => checkBugs(MANAGE_BUGS));
