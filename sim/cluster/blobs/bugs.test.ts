// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { BLOB_BUGS } from './bugs.ts';

test('each of BLOB_BUGS is found', () => checkBugs(BLOB_BUGS));
