// Tier: long

import { test } from 'node:test';

import { checkBugs } from '../search/checks.suite.ts';
import { ERA_BUGS } from './bugs.ts';

test('each of ERA_BUGS is found', () => checkBugs(ERA_BUGS));
