// Tier: long

import { testPlatform } from '../acceptance.ts';

await testPlatform(import.meta.filename, 'cluster', 'debian-13');
