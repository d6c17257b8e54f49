// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { DISK_BUGS } from './bugs.ts';

test('each of DISK_BUGS is found', () => checkBugs(DISK_BUGS));
