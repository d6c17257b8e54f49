/**
 * A survivor lacks a commit, and has a later entry of the volume's metadata that no program has
 * caused. The stamp of that entry must not count as the time of the recovered files.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { type RecoveryPlan, stateIn } from '../../../src/cluster/databases/recovery-plan.ts';
import { type Program, unlink, upload } from '../blobs/programs.ts';
import type { Cluster } from '../cluster.ts';
import { runRecover } from '../recover.ts';
import type { States } from '../states.ts';
import { runProgram, startIdle } from '../volume/scripted-application.ts';
import { starve } from './starve.ts';
import { commit } from './volume.ts';

/** What writes that entry: the note that a blob has died, or the fence of the next tenure. */
export type LaterEntry = 'upkeep' | 'failover';

/** A volume stores its positions a second after a commit, and notes a dead blob after two. */
const BEFORE_NOTE_MS = 1500;

const LATER_MS = 10_000;

/** The script of the stories. */
export async function tellLateStamp(
  cluster: Cluster,
  states: States,
  later: LaterEntry,
): Promise<void> {
  const { world } = cluster;
  const draw = world.drawFor('script');
  const application = await startIdle(cluster);
  const operator = must(application.operator, () => 'The plan has no restores');
  const copy = must(await application.idleCopy(), () => 'No copy runs');
  const run = (program: Program): Promise<boolean> =>
    runProgram(copy, (recording) => program(recording, draw));
  const { machine: holder } = copy.parts;
  const survivor = draw.pick(cluster.members.filter((one) => one !== holder));
  await run(commit('a.db'));
  if (later === 'upkeep') {
    await run(upload('large'));
    await run(unlink('large'));
  }
  const wholeMs = world.clock.calendar();
  await world.sleep(BEFORE_NOTE_MS);
  const { agent } = states.partsOf(must(survivor.running, () => 'The survivor is down'));
  const { volumes } = agent.catalog;
  const isFile = (group: number): boolean =>
    volumes.get(group)?.settings.volume?.includes('/') === true;
  world.hasLostEntries = true;
  const missedFromMs = world.clock.calendar();
  {
    using _lag = starve(survivor, isFile);
    await run(commit('a.db'));
    if (later === 'failover') {
      holder.crash('kill');
      holder.start();
    }
    await world.sleep(LATER_MS);
  }
  operator.model.onRecovery(wholeMs);
  cluster.lose(survivor);
  const onPlan = ({ own }: RecoveryPlan): void => {
    const volume = own.find(({ kind }) => kind === 'volume');
    const lateMs = must(stateIn(volume), () => 'The volume has no state').clockMs - missedFromMs;
    if (lateMs >= 0)
      world.violate('recovery', `the plan is as of ${lateMs} ms after a lost commit`);
  };
  const flags = { purpose: 'replace', acceptsLoss: false, onPlan } as const;
  world.violate('restored', await runRecover(world, survivor, flags));
  survivor.start();
  await application.idleCopy();
  cluster.add('voter');
  await application.check();
}
