// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { WITNESS_BUGS } from './witness-bugs.ts';

test('each of WITNESS_BUGS is found', () => checkBugs(WITNESS_BUGS));
