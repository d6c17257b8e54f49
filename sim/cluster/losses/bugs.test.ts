// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { LOSS_BUGS } from './bugs.ts';

test('each of LOSS_BUGS is found', () => checkBugs(LOSS_BUGS));
