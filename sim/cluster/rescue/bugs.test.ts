// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { RESCUE_BUGS } from './bugs.ts';

test('each of RESCUE_BUGS is found', () => checkBugs(RESCUE_BUGS));
