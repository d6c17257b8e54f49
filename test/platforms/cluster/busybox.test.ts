// Tier: long

import { testPlatform } from '../acceptance.ts';

await testPlatform(import.meta.filename, 'cluster', 'busybox');
