// Tier: long

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { listFiles } from '../../scripts/files.ts';
import { ROOT } from '../../scripts/root.ts';
import { isTest } from '../../scripts/tidy/repository.ts';
import { namesInTable } from './system-page.ts';
import { PROC_CHECKS, PROGRAM_CHECKS } from './system-uses.ts';

const STARTER = /\b(?:spawn|execFile|failureOf|runTool|runOnFiles|\w+SystemProgram)(?:Sync)?/;
const FIRST_WORD = /\)?\(\s*\[?'(?:[\w/]*\/)?([\w-]+)'/;
const PROGRAM_CALL = new RegExp(STARTER.source + FIRST_WORD.source, 'g');

const PROC_PATH = /\/proc\/(?:(?:self|thread-self|\$[^/\s]+)\/)?(?!self\b)([a-z_]+)/g;

const source = listFiles(ROOT, 'src')
  .filter((path) => path.endsWith('.ts') && !isTest(path))
  .map((path) => readFileSync(join(ROOT, path), 'utf8'))
  .join('\n');

for (const { heading, pattern, checks } of [
  { heading: 'Programs', pattern: PROGRAM_CALL, checks: PROGRAM_CHECKS },
  { heading: 'Files of /proc', pattern: PROC_PATH, checks: PROC_CHECKS },
])
  test(`${heading}: each one that the source names has a check, and is in the manual`, () => {
    const named = new Set(source.matchAll(pattern).map(([, name]) => name));
    assert(named.size >= 10, 'The pattern finds too few');
    assert.deepEqual(named.difference(new Set(Object.keys(checks))), new Set());
    assert.deepEqual(namesInTable(heading), Object.keys(checks));
  });
