// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { LARGE_COMMIT_BUGS } from './large-bugs.ts';

test('each of LARGE_COMMIT_BUGS is found', () => checkBugs(LARGE_COMMIT_BUGS));
