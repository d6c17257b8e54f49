// Tier: long
// Guards data: all kinds of work meet full disks and restarts, at random.

/** Each round has a seed. `SEED=7` begins with that round, and goes on with the next seeds. */

import { repetitions } from '../soak.ts';
import { planOf } from './rounds/plan.ts';
import { playRound, startWriters } from './rounds/round.ts';
import { type SiteOptions, SmallSite } from './small-site.ts';
import { step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'sqlite3 -version');

/** For each of the two clusters. */
const ROUNDS = repetitions({ usual: 1, soak: 25 });

test('three voters survive random work on disks that fill up', () => playRounds('voter', 5));

// All nodes restart on full disks, and the one that claims the application stays behind.
test('an application leaves a node that cannot catch up', () => playRounds('voter', 211, 1));

test('two voters and a witness survive the same', () => playRounds('witness', 109));

async function playRounds(
  third: SiteOptions['third'],
  usualSeed: number,
  rounds = ROUNDS,
): Promise<void> {
  await using site = await SmallSite.start({ third, hasStandbys: true });
  const writers = await startWriters(site);
  const first = Number(process.env['SEED'] ?? usualSeed);
  for (let seed = first; seed < first + rounds; seed++) {
    const plan = planOf(seed, site.hosts);
    await step(JSON.stringify(plan), async () => {
      const startMs = performance.now();
      const answers = await playRound(site, writers, plan);
      const seconds = Math.round((performance.now() - startMs) / 1000);
      process.stderr.write(`Seed ${seed} has passed after ${seconds} s: ${answers.join()}\n`);
    });
  }
}
