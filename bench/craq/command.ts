// npm run bench -- craq: repeats the experiments of the CRAQ paper. For the method, see
// docs/internals/chain-evaluation.md.

import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { describeMachine, formatMachine } from '../machine.ts';
import { RATIO_ROUNDS } from '../statistics.ts';
import { mix, reads } from './capped.ts';
import { uncapped } from './model.ts';
import { recovery } from './recovery.ts';
import type { Part, Section } from './run.ts';
import { survey } from './survey.ts';
import { latency, writes } from './writes.ts';

const PARTS: Readonly<Record<string, Part>> = { reads, mix, uncapped, writes, latency };
const NAMES = [...Object.keys(PARTS), 'recovery'];
/** The page only sums up the other parts, whose figures depend on the machine and the release. */
const PUBLISHED = new Set(['reads', 'mix', 'writes', 'recovery']);
const DOCS = path.join(import.meta.dirname, '../../docs/internals');
const CAP = 200;
/**
 * The lowest allowed `--cap` (each node's rate limit), in messages per second. A rate-limited node
 * responds in batches. At a lower rate, the batches are too rare to measure the throughput.
 */
const CAP_MIN = 100;
/**
 * If the rate limit is below this many messages per second, the nodes' timers are slowed in
 * proportion. Otherwise heartbeats and lease renewals would use up too much of the limit.
 */
const REAL_TIME_CAP = 1000;

/** The output of `craq --help`. */
export const CRAQ_HELP: string = `npm run bench -- craq [options]

  --parts LIST  the parts to run, from ${NAMES.join(', ')} (default: all)
  --cap N       rate limit of each node, in messages per second (default: ${CAP});
                below ${REAL_TIME_CAP}, the nodes' timers are slowed in proportion
  --rounds N    how often each figure is measured, except those of recovery
                (default: ${RATIO_ROUNDS}); fewer rounds give no ratios
  --write       replace the tables and plots in docs/internals/chain-evaluation.md
`;

/** The parsed command line, with defaults filled in. */
export interface CraqOptions {
  readonly parts: readonly string[];
  readonly cap: number;
  readonly rounds: number;
  readonly write: boolean;
}

/** Parses the command line. Returns null for `--help`. @throws {Error} if it is malformed */
export function parseCraqOptions(args: readonly string[]): CraqOptions | null {
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      help: flag,
      write: flag,
      parts: { type: 'string' },
      cap: { type: 'string' },
      rounds: { type: 'string' },
    },
  });
  if (values.help) return null;
  const parts = values.parts?.split(',') ?? NAMES;
  if (parts.some((part) => !NAMES.includes(part)))
    throw new Error(`Cannot use --parts ${values.parts}: choose from ${NAMES.join(', ')}`);
  const cap = Number(values.cap ?? CAP);
  if (!Number.isInteger(cap) || cap < CAP_MIN)
    throw new Error(`Cannot use --cap ${values.cap}: expected an integer of at least ${CAP_MIN}`);
  const rounds = Number(values.rounds ?? RATIO_ROUNDS);
  if (!Number.isInteger(rounds) || rounds < 1)
    throw new Error(`Cannot use --rounds ${values.rounds}: expected an integer of at least 1`);
  if (values.write && rounds < RATIO_ROUNDS)
    throw new Error(`Cannot use --write: its plots need --rounds ${RATIO_ROUNDS} or more`);
  return { ...values, parts, cap, rounds };
}

/** Runs the benchmark and prints the results. */
export async function runCraq(options: CraqOptions, signal: AbortSignal): Promise<void> {
  using folder = mkdtempDisposableSync(path.join(tmpdir(), 'quorlite-bench-'));
  process.env['NODE_COMPILE_CACHE'] ??= path.join(folder.path, 'code');
  const { parts, cap, rounds } = options;
  const context = {
    cap,
    slowdown: Math.max(1, REAL_TIME_CAP / cap),
    signal,
    directory: folder.path,
  };
  const machine = describeMachine(folder.path);
  console.log(formatMachine(machine));
  const conditions =
    `${machine.processors}, Node ${machine.node}, sync ${machine.syncP50Ms.toFixed(2)} ms, ` +
    `load average ${machine.load.toFixed(1)} at the start, \`--cap ${cap} --rounds ${rounds}\`.`;
  const runs = parts.flatMap((name) => PARTS[name]?.runs ?? []);
  const results = await survey(runs, context, rounds);
  for (const name of parts) {
    const section = PARTS[name]?.report(results) ?? (await recovery(context));
    console.log(`\n${section.text}`);
    if (section.details !== undefined) console.log(`\n${section.details}`);
    if (options.write && PUBLISHED.has(name))
      publish(name, { ...section, text: `${section.text}\n\n<sub>${conditions}</sub>` });
  }
  if (runs.some((run) => results.median(run).isDisturbed))
    console.log(
      '\n† The machine was too slow to reach the rate limit. Stop other work, or lower --cap.',
    );
  console.log(`\n${process.uptime().toFixed(0)} s`);
}

function publish(name: string, { text, plot }: Section): void {
  const file = path.join(DOCS, 'chain-evaluation.md');
  const page = readFileSync(file, 'utf8');
  const place = new RegExp(`(?<=<!-- ${name} -->\n).*?(?=<!-- end -->)`, 's');
  if (!place.test(page))
    throw new Error(`Cannot update ${file}: it lacks the marker <!-- ${name} -->`);
  const image = `plots/craq-${name}.svg`;
  mkdirSync(path.join(DOCS, 'plots'), { recursive: true });
  if (plot !== undefined) writeFileSync(path.join(DOCS, image), plot);
  const link = plot === undefined ? '' : `![Plot: ${name}](${image})\n\n`;
  writeFileSync(
    file,
    page.replace(place, () => `\n${link}${text}\n\n`),
  );
}
