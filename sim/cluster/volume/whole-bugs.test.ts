// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { WHOLE_COPY_BUGS } from './whole-bugs.ts';

test('each of WHOLE_COPY_BUGS is found', () => checkBugs(WHOLE_COPY_BUGS));
