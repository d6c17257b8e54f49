// Tier: long

import { testExamples } from '../examples.ts';

testExamples(import.meta.filename);
