// Tier: long

import { testFailovers } from './failovers.suite.ts';

// core.test.ts runs the first seed.
for (const seed of [2, 3, 4]) testFailovers(seed);
testFailovers(5, 'fsync');
