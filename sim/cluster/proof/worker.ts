/** The process of a `Prover`. It answers each `Trial` of its parent with an `Outcome`. */

import { ALL_BUGS } from './bug-sources.ts';
import { installSwitches, switchOn } from './switches.ts';
import type { Outcome, Trial } from './trial.ts';

if (process.argv.includes('--switches')) installSwitches(ALL_BUGS);
// These load `src`, which the switches must edit first.
const { run } = await import('../run.ts');
const { storyNamed } = await import('../stories/all.ts');
const { planOf } = await import('../story.ts');

process.on('message', (trial: Trial) => {
  void runTrial(trial).then((outcome) => process.send?.(outcome));
});

async function runTrial({ story: name, seed, bug }: Trial): Promise<Outcome> {
  const story = storyNamed(name);
  switchOn(bug);
  const { violations, counts } = await run(story, planOf(story, seed), { untilFailure: true });
  const [first] = violations;
  return { failure: first === undefined ? null : `${first.invariant}: ${first.message}`, counts };
}
