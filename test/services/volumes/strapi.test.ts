// Tier: service

import { STRAPI } from './strapi.ts';
import { volumeTest } from './trial.ts';

volumeTest(import.meta.filename, STRAPI);
