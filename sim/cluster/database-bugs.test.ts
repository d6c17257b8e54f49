// Tier: long

import { test } from 'node:test';

import { DATABASE_BUGS } from './database-bugs.ts';
import { checkBugs } from './search/checks.suite.ts';

test('each of DATABASE_BUGS is found', () => checkBugs(DATABASE_BUGS));
