// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { ROOM_BUGS } from './room-bugs.ts';

test('each of ROOM_BUGS is found', () => checkBugs(ROOM_BUGS));
