// Tier: long

import { testPlatform } from './acceptance.ts';

await testPlatform(import.meta.filename, { node: 'oldest', system: 'debian-12' });
