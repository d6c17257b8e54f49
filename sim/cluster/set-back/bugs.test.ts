// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { SET_BACK_BUGS } from './bugs.ts';

test('each of SET_BACK_BUGS is found', () => checkBugs(SET_BACK_BUGS));
