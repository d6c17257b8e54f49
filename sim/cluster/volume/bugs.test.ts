// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { VOLUME_BUGS } from './bugs.ts';

test('each of VOLUME_BUGS is found', () => checkBugs(VOLUME_BUGS));
