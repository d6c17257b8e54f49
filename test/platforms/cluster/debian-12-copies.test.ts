// Tier: long

import { testPlatform } from '../acceptance.ts';

await testPlatform(import.meta.filename, 'copies', 'debian-12');
