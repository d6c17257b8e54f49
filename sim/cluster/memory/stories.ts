/** Other stories on nodes with so little memory that most entries and pages are only in files. */

import { must } from '../../../src/base/pure/assert.ts';
import { ABSENCE_STORIES } from '../absence/stories.ts';
import { keepSpillOnDisks } from '../checkpoints/spill-files.ts';
import type { Cluster } from '../cluster.ts';
import { drawFaults, drawQuiet } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import type { FaultKind, Plan } from '../plan.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import type { States } from '../states.ts';
import { CLIENT_STORIES } from '../stories/clients.ts';
import { VOLUME_STORIES } from '../stories/volumes.ts';
import { type Story, variant } from '../story.ts';
import { SURVIVAL_STORIES } from '../survival/stories.ts';
import { setUp, tellWork } from '../work.ts';

const LOOK_MS = 100;

/** One entry may be larger than this, and a disk may be full, so the limits are not checked. */
const TINY: Partial<Plan> = { memory: { logs: 16_384, pages: 49_152 } };
const SMALL = { logs: 98_304, pages: 98_304 };

/** Long enough for a database to fall asleep. */
const SLEEP_MS = 8000;

const FILL = 'CREATE TABLE t AS SELECT randomblob(40000) AS value';

/** The stories of little memory. */
export const MEMORY_STORIES: readonly Story[] = [
  variant({ plan: drawQuiet, script: workWithinLimits }, 'memory/limits', (draw) => ({
    clients: ['in-place', 'ledger', 'swaps', 'recorded'],
    workMs: 8000,
    thinkMs: 50,
    hasChains: true,
    memory: SMALL,
    faults: drawFaults(draw, ['power', 'blackout'], { count: 3, untilMs: 8000, longestMs: 1000 }),
  })),
  variant({ plan: drawQuiet, script: sleepWithinLimits }, 'memory/sleepers', {
    clients: [],
    sleepAfterMs: 2000,
    memory: SMALL,
  }),
  bulkStory('memory/bulk', ['power', 'power', 'blackout', 'kill', 'transfer']),
  bulkStory('memory/bulk-disks', ['full-disk', 'disk-error', 'bad-journal', 'bad-page', 'power']),
  { ...variant(named(CLIENT_STORIES, 'mixed'), 'memory/mixed', TINY), weight: 25 },
  { ...variant(named(VOLUME_STORIES, 'volume/large'), 'memory/volume', TINY), weight: 10 },
  variant(named(SURVIVAL_STORIES, 'survival/restarts'), 'memory/witness', TINY),
  variant(named(ABSENCE_STORIES, 'absence/restarts'), 'memory/absence', TINY),
];

function bulkStory(name: string, kinds: readonly FaultKind[]): Story {
  return variant({ plan: drawQuiet, script: workWithSpillOnDisks }, name, TINY, (draw) => ({
    clients: ['bulk'],
    workMs: 3000,
    thinkMs: 100,
    compactBytes: draw.pick([4096, 16_384]),
    trailingBytes: 512,
    faults: drawFaults(draw, kinds, { count: 6, untilMs: 3000, longestMs: 300 }),
  }));
}

function workWithSpillOnDisks(cluster: Cluster, states: States): Promise<void> {
  keepSpillOnDisks(cluster);
  return tellWork(cluster, states);
}

function workWithinLimits(cluster: Cluster, states: States): Promise<void> {
  watchLimits(cluster, states);
  return tellWork(cluster, states);
}

/** One database after another is filled, and closes for its sleep with its pages in memory. */
async function sleepWithinLimits(cluster: Cluster, states: States): Promise<void> {
  cluster.world.isWorking = false;
  await setUp(cluster);
  watchLimits(cluster, states);
  const steps = new ScriptSteps(cluster, states, new Faults(cluster));
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
    await steps.insist(steps.first, 'create', ({ db }) => db.databases.create(name));
    await steps.insist(steps.first, 'fill', ({ db }) => db.database(name).execute(FILL));
    await steps.pause(SLEEP_MS);
  }
}

/** No node's metrics may ever show more than the limits. */
function watchLimits(cluster: Cluster, states: States): void {
  const { world } = cluster;
  const look = (): void => {
    for (const { running } of cluster.members) {
      const report = running && states.partsOf(running)?.node.report(() => null);
      for (const kind of ['logs', 'pages'] as const) {
        const bytes = report?.memory[kind].peakBytes ?? 0;
        if (bytes > SMALL[kind]) world.violate('memory', `the ${kind} have taken ${bytes} bytes`);
      }
    }
    world.clock.after(LOOK_MS, look);
  };
  look();
}

function named(stories: readonly Story[], name: string): Story {
  const story = stories.find((one) => one.name === name);
  return must(story, () => `There is no story ${name}`);
}
