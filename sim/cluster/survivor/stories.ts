import type { Cluster } from '../cluster.ts';
import { drawPaced, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import { interruptStart, tryRecover } from '../recover.ts';
import { append, idsIn } from '../rows.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import type { States } from '../states.ts';
import { type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';

/** The stories in which the catalog of a survivor is older than the archive. */
export const SURVIVOR_STORIES: readonly Story[] = [
  variant({ plan: drawPaced, script: tellLateArchive }, 'survivor/late-archive', {
    roles: voters(3),
    clients: [],
    hasArchive: true,
    retentionMs: 3_600_000,
  }),
];

/** The archive begins while the survivor is away, and the command may be unable to read it. */
async function tellLateArchive(cluster: Cluster, states: States): Promise<void> {
  const { world, bucket } = cluster;
  bucket.isDown = true;
  await setUp(cluster);
  world.isWorking = false;
  const steps = new ScriptSteps(cluster, states, new Faults(cluster));
  const other = steps.catalogLeader;
  const survivor = steps.otherThan(other);
  await steps.pause(3000);
  await survivor.stop();
  bucket.isDown = false;
  await steps.insist(other, 'write', ({ db }) => append(db, 10, false));
  await steps.pause(30_000);
  const { cluster: owner } = (await bucket.read()).manifest;
  world.hasLostEntries = true;
  do {
    bucket.isDown = steps.draw.percent(50);
    world.violate('restored', await tryRecover(cluster, survivor, false));
  } while (steps.draw.percent(40));
  bucket.isDown = false;
  survivor.start();
  await interruptStart(world, survivor);
  await steps.insist(survivor, 'read', async ({ db }) => {
    if (!(await idsIn(db)).includes(10)) world.violate('restored', 'it lacks an archived row');
  });
  const takeover = async (): Promise<string | null> =>
    (await bucket.read()).manifest.cluster === owner ? 'the archive is not taken over' : null;
  world.violate('archive', await world.eventually(60_000, takeover));
}
