// Tier: long

import { testPlatform } from '../acceptance.ts';

await testPlatform(import.meta.filename, 'losses', 'debian-12');
