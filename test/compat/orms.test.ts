// Tier: long

import { test } from 'node:test';

import { skip } from './clients.ts';
import { NODE_ORMS, writeThroughFaults } from './orm-faults.ts';

test(
  'ORMs with one connection go on after a timeout and after the loss of leaders',
  { skip },
  (t) => writeThroughFaults(t, NODE_ORMS, 1),
);
