// Tier: service

import { giteaWith } from './gitea.ts';
import { volumeTest } from './trial.ts';

volumeTest(import.meta.filename, giteaWith(''));
