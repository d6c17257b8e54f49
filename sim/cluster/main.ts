/** `npm run sim:cluster`: runs whole nodes under faults. */

import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';

import { parseShard } from '../../scripts/testing/shards.ts';
import type { Plan } from './plan.ts';
import { ALL_BUGS } from './proof/bug-sources.ts';
import { proveBugs, trialOf } from './proof/bug-trials.ts';
import { runTwice, soak, type SoakOptions } from './soak.ts';
import { selectStories, STORIES } from './stories/all.ts';
import { planOf, type Story } from './story.ts';

const USAGE = `npm run sim:cluster -- [options]
  --story A,B     run only these stories; "volume/" is a whole family
  --shard K/N     run only the Kth of N shares of the stories
  --list          print the names and weights of the stories
  --seconds N     draw stories by their weight for this long (default: 60)
  --draws N       draw this many stories instead
  --seeds N       run this many seeds of each story instead
  --from N        the first seed (default: derived from the current time)
  --clients A,B   leave out all other kinds of clients; clients.ts has their names
  --losses N      destroy a minority in N branches of each run (default: drawn from seed 1000000 on)
  --recoveries N  recover N copies of a node's disk in each run with volumes (default: the same)
  --skip-views    do not compare the nodes' views of the catalog with full reads, which is slow
  --until-failure stop at the first violation
  --seed N        run one seed of one story twice, compare the traces, and print its plan
  --replay FILE   the same for a plan that was saved as JSON
  --verbose       print the trace of --seed or --replay

npm run sim:cluster -- --bugs [TEXT] [options]
  Runs each deliberate bug whose name has the text, with the story and the seed that it names.
  Then runs those stories without a bug.
  --seed N        try this seed instead
  --list          print the bugs and their stories`;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    story: { type: 'string' },
    shard: { type: 'string', default: '1/1' },
    list: { type: 'boolean', default: false },
    seconds: { type: 'string' },
    draws: { type: 'string' },
    seeds: { type: 'string' },
    from: { type: 'string' },
    losses: { type: 'string' },
    recoveries: { type: 'string' },
    clients: { type: 'string' },
    'skip-views': { type: 'boolean', default: false },
    'until-failure': { type: 'boolean', default: false },
    seed: { type: 'string' },
    replay: { type: 'string' },
    verbose: { type: 'boolean', default: false },
    bugs: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});

try {
  if (values.help) console.log(USAGE);
  else if (!(await (values.bugs ? runBugs() : runStories()))) process.exitCode = 1;
} catch (error) {
  if (!(error instanceof RangeError)) throw error;
  console.error(error.message);
  process.exitCode = 2;
}

async function runBugs(): Promise<boolean> {
  const text = positionals.join(' ');
  const names = Object.keys(ALL_BUGS).filter((name) => name.includes(text));
  if (names.length === 0) throw new RangeError('No deliberate bug matches. See --bugs --list.');
  const seed = numberOf('seed');
  const trials = names.map((name) => ({ ...trialOf(name), ...(seed !== null && { seed }) }));
  if (!values.list) return proveBugs(trials);
  for (const trial of trials)
    console.log(`${String(trial.bug).padEnd(64)} ${trial.story}, seed ${trial.seed}`);
  return true;
}

async function runStories(): Promise<boolean> {
  if (positionals.length > 0) throw new RangeError('Name a story with --story. See --help.');
  const named = values.story === undefined ? STORIES : selectStories(values.story);
  const { index, count } = parseShard(values.shard);
  const stories = named.filter((_, at) => at % count === index);
  if (values.list) {
    for (const { name, weight } of stories) console.log(`${name.padEnd(32)} ${weight}`);
    return true;
  }
  const untilFailure = values['until-failure'];
  const options = { untilFailure, print: values.verbose ? console.log : null };
  if (values.replay !== undefined) {
    const plan = JSON.parse(readFileSync(values.replay, 'utf8')) as Plan;
    return runTwice(single(stories), plan, options);
  }
  const seed = numberOf('seed');
  if (seed !== null) return runTwice(single(stories), narrowedPlan(single(stories), seed), options);
  const from = numberOf('from') ?? Date.now();
  return soak(stories, { from, extent: soakExtent(), untilFailure, planOf: narrowedPlan });
}

function soakExtent(): SoakOptions['extent'] {
  const seeds = numberOf('seeds');
  if (seeds !== null) return { seeds };
  const draws = numberOf('draws');
  if (draws !== null) return { draws };
  return { seconds: numberOf('seconds') ?? 60 };
}

function single([story, ...others]: readonly Story[]): Story {
  if (story !== undefined && others.length === 0) return story;
  throw new RangeError('--seed and --replay need one story, such as --story mixed.');
}

function narrowedPlan(story: Story, seed: number): Plan {
  const losses = numberOf('losses');
  const recoveries = numberOf('recoveries');
  return {
    skipsViews: values['skip-views'],
    ...planOf(story, seed),
    ...(losses !== null && { losses }),
    ...(recoveries !== null && { recoveries }),
    ...(values.clients !== undefined && { clients: values.clients.split(',') }),
  };
}

function numberOf(
  option: 'seconds' | 'draws' | 'seeds' | 'from' | 'seed' | 'losses' | 'recoveries',
): number | null {
  const text = values[option];
  if (text === undefined) return null;
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new RangeError(`--${option} needs a whole number of up to 15 digits, not "${text}".`);
}
