import { messageOf } from '../../../src/base/pure/errors.ts';
import { recoveryPathIn } from '../../../src/cluster/databases/recovery.ts';
import { storyOf } from '../attach/stories.ts';
import type { Cluster } from '../cluster.ts';
import { drawPaced, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import { DATA, type Machine } from '../machine.ts';
import type { Plan } from '../plan.ts';
import { interruptStart, recover, runRecover, tryRecover } from '../recover.ts';
import { SHORT_LOGS } from '../recovery/cases.ts';
import { append, idsIn } from '../rows.ts';
import { ScriptSteps } from '../scripted/steps.ts';
import type { States } from '../states.ts';
import { type Story, variant } from '../story.ts';
import { setUp } from '../work.ts';
import { tellOneDatabase, type TwoPasts } from './one-database.ts';
import { tellSameNames } from './same-names.ts';
import { SHORT_RETENTION_MS, tellLeftOutDrop, tellSameNumbers, tellTwoPasts } from './two-pasts.ts';

const ARCHIVED: Partial<Plan> = {
  roles: voters(3),
  clients: [],
  hasArchive: true,
  retentionMs: 3_600_000,
};

const TWO_PASTS: Partial<Plan> = {
  hasArchive: true,
  retentionMs: 3_600_000,
  skipsViews: true,
  losses: 0,
  recoveries: 0,
};

const WITNESSED: Partial<Plan> = { roles: [...voters(2), 'witness'] };

const ONE_DATABASE: Readonly<Record<string, TwoPasts>> = {
  loads: { archive: ['load'], node: ['load'], meeting: 'recovery' },
  'forgotten-load': { archive: ['write'], node: ['load', 'forget'], meeting: 'recovery' },
  'forgotten-drop': { archive: ['write'], node: ['drop', 'forget'], meeting: 'recovery' },
  blind: { archive: ['write'], node: ['write', 'load'], meeting: 'blind recovery' },
  'same-length': { archive: ['write'], node: ['write'], meeting: 'running' },
  'same-number': { archive: ['load'], node: ['write', 'write', 'load'], meeting: 'running' },
  // Only a first load begins at a random index, so here the node's log begins above the archive's.
  'same-number-later': {
    shared: ['load'],
    archive: ['load'],
    node: ['write', 'write', 'write', 'write', 'write', 'write', 'load'],
    meeting: 'running',
  },
  'forgotten-writes': {
    archive: ['write'],
    node: ['write', 'write', 'write', 'forget'],
    meeting: 'running',
  },
  'early-seal': { archive: ['write', 'write', 'write'], node: ['load'], meeting: 'running' },
};

/** The stories in which a survivor lacks a part of the archive's past. */
export const SURVIVOR_STORIES: readonly Story[] = [
  variant({ plan: drawPaced, script: tellLateArchive }, 'survivor/late-archive', ARCHIVED, (draw) =>
    draw.pick([{}, SHORT_LOGS]),
  ),
  ...(['node', 'archive'] as const).map((prefer) =>
    storyOf(
      `survivor/two-pasts/${prefer}`,
      (scene) => tellTwoPasts(scene, prefer, 'neither'),
      TWO_PASTS,
    ),
  ),
  storyOf(
    'survivor/two-pasts/replaced',
    (scene) => tellTwoPasts(scene, scene.draw.pick(['node', 'archive']), 'node'),
    TWO_PASTS,
  ),
  storyOf(
    'survivor/two-pasts/expired',
    (scene) => tellTwoPasts(scene, scene.draw.pick(['node', 'archive']), 'archive'),
    TWO_PASTS,
    {
      retentionMs: SHORT_RETENTION_MS,
    },
  ),
  storyOf(
    'survivor/two-pasts/unaware',
    (scene) => tellTwoPasts(scene, scene.draw.pick(['node', 'archive']), 'unaware node'),
    TWO_PASTS,
  ),
  storyOf('survivor/two-pasts/same-numbers', tellSameNumbers, TWO_PASTS),
  ...(['node', 'archive', null] as const).map((prefer) =>
    storyOf(
      `survivor/left-out-drop/${prefer ?? 'one-past'}`,
      (scene) => tellLeftOutDrop(scene, prefer),
      TWO_PASTS,
    ),
  ),
  ...(['node', 'archive'] as const).map((prefer) =>
    storyOf(`survivor/same-names/${prefer}`, (scene) => tellSameNames(scene, prefer), TWO_PASTS),
  ),
  ...Object.entries(ONE_DATABASE).map(([name, pasts]) =>
    storyOf(
      `survivor/one-database/${name}`,
      (scene) => tellOneDatabase(scene, pasts),
      TWO_PASTS,
      WITNESSED,
    ),
  ),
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
  await steps.insist(other, 'write', ({ db }) => append(db, 11, false));
  await steps.pause(3000);
  await survivor.stop();
  if (world.plan.compactBytes === SHORT_LOGS.compactBytes) await cutPast(steps, other);
  bucket.isDown = false;
  await steps.insist(other, 'write', ({ db }) => append(db, 10, false));
  await steps.pause(30_000);
  const { cluster: owner } = (await bucket.read()).manifest;
  world.hasLostEntries = true;
  do {
    bucket.isDown = steps.draw.percent(50);
    world.violate('restored', await tryRecover(cluster, survivor, false));
  } while (steps.draw.percent(40));
  const hasPreference = bucket.isDown && steps.draw.percent(40);
  const flags = { purpose: 'replace', acceptsLoss: false, prefer: 'archive' } as const;
  if (hasPreference) world.violate('restored', await runRecover(world, survivor, flags));
  const mayAsk = bucket.isDown && !hasPreference;
  bucket.isDown = false;
  const exit = await firstStart(cluster, survivor);
  if (exit !== null) {
    if (!mayAsk || !exit.includes('--prefer')) world.violate('restored', `it exits: ${exit}`);
    world.count('first starts that ask for a preference');
    await recover(cluster, survivor);
  }
  await steps.insist(survivor, 'read', async ({ db }) => {
    if (!(await idsIn(db)).includes(10)) world.violate('restored', 'it lacks an archived row');
  });
  const takeover = async (): Promise<string | null> =>
    (await bucket.read()).manifest.cluster === owner ? 'the archive is not taken over' : null;
  world.violate('archive', await world.eventually(60_000, takeover));
}

/** Writes, and deletes the history. No log of the archive then leads to the survivor's state. */
async function cutPast(steps: ScriptSteps, writer: Machine): Promise<void> {
  for (let id = 1; id < 10; id++)
    await steps.insist(writer, 'write', ({ db }) => append(db, id, false));
  await steps.pause(3000);
  for (const machine of steps.cluster.members.filter(({ running }) => running !== null)) {
    const { node, agent } = steps.partsOf(machine);
    await machine.ask(() => {
      for (const group of agent.catalog.databases.keys())
        node.history.giveUp(group, 'the disk is full');
      return Promise.resolve();
    });
  }
}

/** Starts a recovered node. Returns why it has exited, or null once its recovery has ended. */
async function firstStart({ world }: Cluster, survivor: Machine): Promise<string | null> {
  let exit = null as string | null;
  survivor.onExit = (error) => (exit = messageOf(error));
  survivor.start();
  await interruptStart(world, survivor);
  const hasEnded = (): boolean => survivor.disk.find(recoveryPathIn(DATA)) === undefined;
  const look = (): string | null => (exit !== null || hasEnded() ? null : 'the recovery lasts');
  world.violate('restored', await world.eventually(60_000, look));
  survivor.onExit = null;
  return exit;
}
