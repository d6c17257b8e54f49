/** Narrows the tests of a run to CI's budget, or to one machine's shard. */

import { ROOT } from '../root.ts';
import { chooseWithinBudget } from './budget.ts';
import { changedPaths, countCommits, pathsOfCommits } from './commits.ts';
import { coveringTests } from './covering.ts';
import { type CpuSeconds, divideByTime, secondsOf } from './cpu-seconds.ts';
import { NamedPaths } from './named-paths.ts';
import type { TestFile } from './tiers.ts';

/** The files that run, and lines that say what does not. */
export interface Selection {
  readonly files: readonly TestFile[];
  readonly notes: readonly string[];
}

/** Selects the quick files, and the long ones that fit into the budget. */
export function selectByBudget(files: readonly TestFile[], times: CpuSeconds): Selection {
  const long = files.filter(({ tier }) => tier === 'long').map(({ path }) => path);
  const covering = coveringTests(long, {
    changed: changedPaths(ROOT, process.env['CI_BASE'] ?? null),
    history: pathsOfCommits(ROOT),
    names: new NamedPaths(ROOT),
  });
  const chosen = chooseWithinBudget(long, { times, covering, commit: countCommits() });
  const left = [...new Set([...covering, ...long])].filter((file) => !chosen.has(file));
  const notes = left.map((file) => {
    const remark = covering.includes(file) ? ', covers the change' : '';
    return `↷ Not run: ${file} (${secondsOf([file], times)} s of CPU${remark})`;
  });
  const minutes = Math.round(secondsOf(left, times) / 60);
  notes.push(
    `ℹ ${left.length} of ${long.length} long files (${minutes} CPU minutes) exceed the budget`,
  );
  for (const file of long.filter((path) => !times.has(path)))
    notes.push(`ℹ A file has no stored time. Run: npm test -- --record ${file}`);
  return { files: files.filter(({ path }) => !left.includes(path)), notes };
}

/**
 * Selects one shard, such as `2/4`. All shards together have each file once.
 *
 * @throws {Error} if the text names no shard
 */
export function selectShard(
  files: readonly TestFile[],
  shard: string,
  times: CpuSeconds,
): Selection {
  const [, number, count] = /^([1-9]\d?)\/([1-9]\d?)$/.exec(shard) ?? [];
  const paths = files.map(({ path }) => path);
  const shares = count === undefined ? [] : divideByTime(paths, Number(count), times);
  const share = shares[Number(number) - 1];
  if (share === undefined)
    throw new Error(`There is no shard "${shard}". Name one of up to 99, as in --shard=2/4.`);
  return {
    files: files.filter(({ path }) => share.includes(path)),
    notes: [`ℹ Not run: ${files.length - share.length} files of other shards`],
  };
}
