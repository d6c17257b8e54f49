// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { ATTACH_BUGS } from './bugs.ts';

test('each of ATTACH_BUGS is found', () => checkBugs(ATTACH_BUGS));
