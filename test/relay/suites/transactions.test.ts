// Tier: long

import { testRelayed } from './relayed-suite.ts';

testRelayed('cluster/transactions');
testRelayed('library/lost-transactions');
testRelayed('library/transactions');
