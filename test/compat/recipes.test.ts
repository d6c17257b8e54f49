// Tier: long

import { test } from 'node:test';

import { readPages } from '../docs/pages.ts';
import { RECIPES, runPage } from '../docs/run.ts';
import { PACKAGES, skip } from './clients.ts';

for (const page of readPages().filter(({ path }) => path === RECIPES))
  test('the recipes run as written', { skip }, () => runPage(page, PACKAGES));
