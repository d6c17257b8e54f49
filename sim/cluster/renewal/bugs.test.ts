// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { RENEWAL_BUGS } from './bugs.ts';

test('each of RENEWAL_BUGS is found', () => checkBugs(RENEWAL_BUGS));
