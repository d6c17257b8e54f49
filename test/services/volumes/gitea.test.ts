// Tier: service

import { gitea } from './gitea.ts';
import { volumeTest } from './trial.ts';

volumeTest(import.meta.filename, gitea);
