/**
 * Compares single calls of the library with those of an earlier commit. Two processes of each
 * build take short turns, in both orders. The difference within such a pair shows the noise.
 *
 *     node bench/calls.ts COMMIT [ITEMS]
 */

import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { bundle } from '../scripts/bundle.ts';
import { checkout } from '../scripts/release/checkout.ts';
import { ROOT } from '../scripts/root.ts';
import { formatNumber, formatTable } from '../src/cli/bench/table.ts';
import type { CallsQuestion } from './calls/process.ts';
import { ROWS } from './calls/rows.ts';
import { Child } from './child.ts';
import { medianOf } from './statistics.ts';

const WARM_MS = 400;
const TURN_MS = 25;
const ROUNDS = 40;

/** The microseconds of a call in each process. */
type Round = readonly [ours: number, earlier: number, oursToo: number, earlierToo: number];

const [commit, itemsText = '1000'] = process.argv.slice(2);
if (commit === undefined) throw new Error('Usage: node bench/calls.ts COMMIT [ITEMS]');
await bundle();
const earlier = await checkout(commit);
await using folder = await mkdtempDisposable(path.join(tmpdir(), 'quorlite-calls-'));
await using children = new AsyncDisposableStack();
const applications = [ROOT, earlier, ROOT, earlier].map((root, at) => {
  const program = new URL('calls/process.ts', import.meta.url);
  const child = children.use(new Child<CallsQuestion, number>('application', program));
  return { child, root, directory: path.join(folder.path, String(at)) };
});

async function measureRound(row: string, measureMs: number, isReversed: boolean): Promise<Round> {
  const times: number[] = [];
  const turns = [...applications.entries()];
  for (const [at, { child, ...place }] of isReversed ? turns.toReversed() : turns)
    times[at] = await child.ask({ ...place, items: Number(itemsText), row, measureMs });
  return times as unknown as Round;
}

for (const row of Object.keys(ROWS)) await measureRound(row, WARM_MS, false);
const lines: string[][] = [];
for (const row of Object.keys(ROWS)) {
  const rounds: Round[] = [];
  for (let round = 0; round < ROUNDS; round++)
    rounds.push(await measureRound(row, TURN_MS, round % 2 === 1));
  const figures = [
    medianOf(rounds, ([ours, , oursToo]) => (ours + oursToo) / 2),
    medianOf(rounds, ([ours, old, oursToo, oldToo]) => (old + oldToo) / (ours + oursToo)),
    medianOf(rounds, ([ours, , oursToo]) => ours / oursToo),
    medianOf(rounds, ([, old, , oldToo]) => old / oldToo),
  ];
  lines.push([row, ...figures.map((figure) => formatNumber(figure, 2))]);
}
console.log(formatTable(['row', 'us', `speed, times ${commit}`, 'our pair', 'its pair'], lines));
