// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { FAILOVER_BUGS } from './bugs.ts';

test('each of FAILOVER_BUGS is found', () => checkBugs(FAILOVER_BUGS));
