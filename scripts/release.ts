// npm run release: runs a stage of a release's checks, and prints what ran on which commit. It
// publishes nothing. It needs root on a disposable Debian machine. A part that has passed with its
// present inputs does not run again.
//
//   npm run release                     the first stage: real applications and packages
//   npm run release -- second           Kubernetes, emulators, and the changelog's date
//   npm run release -- soak             new seeds, power cuts, repetitions and long runs
//   npm run release -- seeds power      only these groups or parts, and what they need
//   npm run release -- --skip services  the stage without these
//   npm run release -- --jobs 1         one part at a time, instead of two
//   npm run release -- --status         only prints the table, by default of all stages

import { parseArgs } from 'node:util';

import { messageOf } from '../src/base/pure/errors.ts';
import { chooseParts } from './release/choice.ts';
import { CheckedCommit } from './release/commit.ts';
import { STAGES } from './release/part.ts';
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
    options: {
      skip: { type: 'string', multiple: true, default: [] },
      jobs: { type: 'string', default: '2' },
      status: { type: 'boolean', default: false },
    },
    allowPositionals: true,
  });
  if (!/^[1-9]\d*$/.test(values.jobs))
    throw new Error(`--jobs needs a whole number from 1 on, not "${values.jobs}"`);
  const usual = values.status ? STAGES : ['first'];
  const only = positionals.length > 0 ? positionals : usual;
  const chosen = chooseParts(releaseParts(listTests('')), { only, skip: values.skip });
  const commit = new CheckedCommit(ROOT);
  const results = new ReleaseResults(ROOT, commit);
  if (!values.status) {
    const checkFiles = (): void => commit.checkFiles();
    await runParts(chosen, { results, jobs: Number(values.jobs), print: console.log, checkFiles });
    console.log(`This run has taken ${(performance.now() / 60_000).toFixed(1)} minutes.\n`);
  }
  console.log(results.table(chosen));
  const verdict = verdictOf(chosen, positionals, results);
  for (const line of verdict.lines) console.log(line);
  return verdict.hasPassed;
}
