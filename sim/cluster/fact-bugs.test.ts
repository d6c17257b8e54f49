// Tier: long

import { test } from 'node:test';

import { FACT_BUGS } from './fact-bugs.ts';
import { checkBugs } from './search/checks.suite.ts';

test('each of FACT_BUGS is found', () => checkBugs(FACT_BUGS));
