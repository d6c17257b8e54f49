// Tier: long

import { testRelayed } from './relayed-suite.ts';

testRelayed('cluster/changes');
testRelayed('fault/changes');
testRelayed('library/live');
