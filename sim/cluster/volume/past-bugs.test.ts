// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { VOLUME_PAST_BUGS } from './past-bugs.ts';

test('each of VOLUME_PAST_BUGS is found', () => checkBugs(VOLUME_PAST_BUGS));
