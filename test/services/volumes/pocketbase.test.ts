// Tier: service

import { pocketbase } from './pocketbase.ts';
import { volumeTest } from './trial.ts';

volumeTest(import.meta.filename, pocketbase);
