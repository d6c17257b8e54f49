// Tier: long

import { test } from 'node:test';

import { HISTORY_BUGS } from './history-bugs.ts';
import { checkBugs } from './search/checks.suite.ts';

test('each of HISTORY_BUGS is found', () => checkBugs(HISTORY_BUGS));
