/** One node compares several moments of a volume, between which only a SQLite file has changed. */

import { must } from '../../../src/base/pure/assert.ts';
import type { Cluster } from '../cluster.ts';
import { drawPaced, voters } from '../draw-plan.ts';
import { commit } from '../recovery/volume.ts';
import { type Story, variant } from '../story.ts';
import { runProgram, startIdle } from './scripted-application.ts';

const COMMITS = 4;

/** The story. */
export const BROWSE_STORY: Story = variant({ plan: drawPaced, script }, 'volume/browse', {
  roles: voters(1),
  clients: [],
  hasArchive: false,
  volume: { journalModes: [], handlesFiles: false },
  restores: { skewMs: 0 },
});

async function script(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const draw = world.drawFor('script');
  const application = await startIdle(cluster);
  const operator = must(application.operator, () => 'The plan has no restores');
  const times: number[] = [];
  while (times.length < COMMITS) {
    await runProgram(await application.idleCopy(), (recording) => commit('a.db')(recording, draw));
    await world.sleep(100);
    times.push(world.clock.calendar());
    await world.sleep(100);
  }
  for (const timeMs of times) await operator.compare(timeMs);
  await application.check();
}
