// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { DAMAGED_ARCHIVE_BUGS } from './bugs.ts';

test('each of DAMAGED_ARCHIVE_BUGS is found', () => checkBugs(DAMAGED_ARCHIVE_BUGS));
