// Tier: long

import { testRelayed } from './relayed-suite.ts';

testRelayed('cluster/replicas');
