// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { FSYNC_BUGS } from './fsync-bugs.ts';

test('each of FSYNC_BUGS is found', () => checkBugs(FSYNC_BUGS));
