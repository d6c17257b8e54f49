// Tier: long

import { testPrograms } from './programs.ts';

testPrograms('early');
