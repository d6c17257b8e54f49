// Loaded before the tests. It fixes the seed of fast-check, so that every run of a commit tests the
// same cases. Set PROPERTY_SEED to test other cases.

import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) });
