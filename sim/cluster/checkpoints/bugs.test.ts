// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { CHECKPOINT_BUGS } from './bugs.ts';

test('each of CHECKPOINT_BUGS is found', () => checkBugs(CHECKPOINT_BUGS));
