// Tier: long

import { test } from 'node:test';

import { APPLICATION_BUGS } from './application-bugs.ts';
import { checkBugs } from './search/checks.suite.ts';

test('each of APPLICATION_BUGS is found', () => checkBugs(APPLICATION_BUGS));
