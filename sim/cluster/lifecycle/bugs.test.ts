// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { LIFECYCLE_BUGS } from './bugs.ts';

test('each of LIFECYCLE_BUGS is found', () => checkBugs(LIFECYCLE_BUGS));
