// npm run release: runs every check of a release, and prints what ran on which commit. It publishes
// nothing. It needs root on a disposable Debian machine, and most of a day on two cores.
//
//   npm run release                     runs the parts that have not passed with their inputs
//   npm run release -- bugs power       only these parts or groups, and what they need
//   npm run release -- --skip services  all others
//   npm run release -- --status         only prints the table

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { must } from '../src/base/pure/assert.ts';
import { messageOf } from '../src/base/pure/errors.ts';
import { chooseParts } from './release/choice.ts';
import { keyOf, type Tree } from './release/inputs.ts';
import { releaseParts } from './release/parts.ts';
import { ReleaseResults } from './release/results.ts';
import { runParts } from './release/runner.ts';
import { verdictOf } from './release/verdict.ts';
import { ROOT } from './root.ts';
import { listTests } from './testing/tiers.ts';

try {
  process.exitCode = (await release()) ? 0 : 1;
} catch (error) {
  console.error(`✖ ${messageOf(error)}`);
  process.exitCode = 2;
}

/** Returns whether the chosen parts allow a release. */
async function release(): Promise<boolean> {
  const { values, positionals } = parseArgs({
    options: { skip: { type: 'string', multiple: true, default: [] }, status: { type: 'boolean' } },
    allowPositionals: true,
  });
  const parts = releaseParts(listTests(''));
  const { chosen, skipped } = chooseParts(parts, { only: positionals, skip: values.skip });
  const commit = git('rev-parse', 'HEAD');
  const tree = treeOf(commit);
  const keys = new Map(parts.map((part) => [part.name, keyOf(part, tree)]));
  const results = new ReleaseResults(join(ROOT, 'build/release'), commit, (name) =>
    must(keys.get(name), () => `There is no part ${name}`),
  );
  if (values.status !== true) {
    for (const { name } of skipped) results.leaveOut(name, 'skipped', 'by --skip');
    await runParts(chosen, { results, print: console.log, checkFiles: () => checkFiles(results) });
  }
  console.log(`\n${results.table(parts.map(({ name }) => name))}`);
  const names = chosen.map(({ name }) => name);
  const verdict = verdictOf(names, positionals, results);
  for (const line of verdict.lines) console.log(line);
  return verdict.hasPassed;
}

function treeOf(commit: string): Tree {
  const entries = git('ls-tree', '-r', commit).matchAll(/^(.+)\t(.+)$/gm);
  return new Map(entries.map(([, content, path]) => [String(path), String(content)]));
}

/** Throws unless the files are those of the commit for which results are recorded. */
function checkFiles({ commit }: ReleaseResults): void {
  const changes = git('status', '--porcelain');
  if (changes !== '' || git('rev-parse', 'HEAD') !== commit)
    throw new Error(`The files differ from ${commit}. Commit them, and repeat this.\n${changes}`);
}

function git(...args: readonly string[]): string {
  return execFileSync('git', args, { cwd: ROOT, encoding: 'utf8', maxBuffer: Infinity }).trimEnd();
}
