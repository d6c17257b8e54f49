// Tier: long

import { testRelayed } from './relayed-suite.ts';

testRelayed('compat/replicas');
