// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { TEAM_BUGS } from './bugs.ts';

test('each of TEAM_BUGS is found', () => checkBugs(TEAM_BUGS));
