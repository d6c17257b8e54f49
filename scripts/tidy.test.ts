import assert from 'node:assert/strict';
import { test } from 'node:test';

import { checkAll, CHECKS } from './tidy/all.ts';
import { makeRepository } from './tidy/repository.ts';

const findings = (files: Record<string, string>): string[] =>
  checkAll(makeRepository(files)).map(({ file, line, message }) => `${file}:${line}: ${message}`);

/** For each check, the files of a repository that violates that check exactly once. */
const FAULTS: Readonly<Record<string, Record<string, string>>> = {
  advice: { 'src/cli/main.ts': 'f(`Run: quorlite database drop ${name}`);' },
  bugs: { 'docs/internals/regressions.md': '| X1 | a bug that no test names |' },
  changelog: { 'CHANGELOG.md': '# Changes' },
  comments: { 'src/cli/main.ts': 'export const a = 1;' },
  cycles: { 'src/cli/main.ts': "await import('./main.ts');" },
  dead: { 'src/base/pure/a.ts': '' },
  guest: { 'src/cli/main.ts': 'new Worker(a);' },
  imports: { 'src/cli/main.ts': "import '../../sim/a.ts';" },
  packages: { 'package.json': '{ "bin": { "a": "bin/a.js" } }' },
  pages: { 'src/cli/main.ts': "f('See docs/a.md');" },
  patterns: { 'src/cli/main.ts': 'new RegExp(a);' },
  places: { 'README.md': ['..', 'shared'].join('/') },
  scopes: {
    'src/cli/main.ts': "import '../process/a.ts';",
    'src/process/a.ts': 'setTimeout(a);',
  },
  sizes: { 'sim/a.ts': 'a;\n'.repeat(501) },
  space: { 'src/cli/main.ts': 'disk.freeBytes(a);' },
  stdio: {
    'src/cli/main.ts': "import './a.ts';",
    'src/cli/a.ts': 'console.log(a);',
  },
  words: { 'sim/a.ts': 'private a;' },
  writers: { 'src/cli/main.ts': "import fs from 'node:fs';\nfs.renameSync(a, b);" },
};

test('checkAll() runs every check', () => {
  assert.deepEqual(Object.keys(FAULTS), Object.keys(CHECKS));
  for (const [name, files] of Object.entries(FAULTS)) {
    assert.equal(findings(files).length, 1, `the check ${name} found no fault`);
  }
});

test('checkAll() orders what it finds by file and line', () => {
  const fault = 'private a;\nprivate b;\n';
  const places = findings({ 'sim/b.ts': fault, 'sim/a.ts': fault }).map((text) =>
    text.slice(0, 'sim/a.ts:1'.length),
  );
  assert.deepEqual(places, ['sim/a.ts:1', 'sim/a.ts:2', 'sim/b.ts:1', 'sim/b.ts:2']);
});

test('checkAll() honors a suppression comment on the same line or the line above', () => {
  assert.deepEqual(
    findings({ 'sim/a.ts': 'private a; // tidy-allow words: the wire says so' }),
    [],
  );
  assert.deepEqual(findings({ 'sim/a.ts': '// tidy-allow words: the wire\nprivate a;' }), []);
  assert.equal(findings({ 'sim/a.ts': '// tidy-allow words: the wire\n\nprivate a;' }).length, 2);
  assert.equal(findings({ 'sim/a.ts': '// tidy-allow sizes: the wire\nprivate a;' }).length, 2);
});

test('checkAll() reports a suppression comment that gives no reason or is unused', () => {
  assert.match(
    findings({ 'sim/a.ts': '// tidy-allow words\nprivate a;' }).join(),
    /needs a reason/,
  );
  assert.match(findings({ 'sim/a.ts': '// tidy-allow words: a' }).join(), /suppresses no finding/);
});
