/** Divides work among machines. */

import { must } from '../../src/base/pure/assert.ts';
import { type CpuSeconds, divideByTime } from './cpu-seconds.ts';
import type { TestFile } from './tiers.ts';

/** One of `count` shares. Its index begins at 0. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

/** Reads a shard such as `2/4`. @throws {RangeError} if the text names none */
export function parseShard(text: string): Shard {
  const [, number, count] = (/^([1-9]\d?)\/([1-9]\d?)$/.exec(text) ?? []).map(Number);
  if (number === undefined || count === undefined || number > count)
    throw new RangeError(`There is no shard "${text}". Name one of up to 99, as in --shard=2/4.`);
  return { index: number - 1, count };
}

/** Returns the files of a shard. All shards together have each file once, and take equally long. */
export function filesOfShard(
  files: readonly TestFile[],
  { index, count }: Shard,
  times: CpuSeconds,
): TestFile[] {
  const paths = files.map(({ path }) => path);
  const share = must(divideByTime(paths, count, times)[index], () => `There is no share ${index}`);
  return files.filter(({ path }) => share.includes(path));
}
