/** The story of five nodes of which few can take a copy: they are drained, full or unreliable. */

import type { Cluster } from '../cluster.ts';
import { drawFaults, drawPaced, MILD_FAULTS, voters } from '../draw-plan.ts';
import { Faults } from '../faults.ts';
import { backUp, upload } from '../rows.ts';
import { type Story, variant } from '../story.ts';
import { LARGE, Scene, SMALL } from './scene.ts';

/** Enough to notice a loss and to move all databases, but not to find that a move is stuck. */
const REPAIR_MS = 20_000;

/** Enough for that too. */
const STUCK_MS = 55_000;

/** One story for each reason why few nodes can take a copy. */
export const CROWDED_STORIES: readonly Story[] = [
  crowded('crowded/drains', overlapDrains),
  crowded('crowded/full-disk', repairBesideFullDisk),
  crowded('crowded/no-room', repairWithoutRoom),
  crowded('crowded/stall', repairOnDeafNodes),
  crowded('crowded/crashes', crashOften),
  variant(crowded('crowded', repairAfterBlackout), 'crowded/blackout', { faults: [] }),
];

function crowded(name: string, trouble: (scene: Scene) => Promise<void>): Story {
  return {
    name,
    weight: 5,
    plan: (seed, draw) => ({
      ...drawPaced(seed, draw),
      roles: voters(5),
      sleepAfterMs: 2000,
      workMs: 10_000,
      // Some promises hold only without other faults, as in every third seed.
      faults: drawFaults(draw, MILD_FAULTS, {
        count: (seed + 2) % 3,
        untilMs: 5000,
        longestMs: 5000,
      }),
      teams: { zones: 1, replaceAfterMs: 4000 },
    }),
    script: (cluster) => tell(cluster, trouble),
  };
}

async function tell(cluster: Cluster, trouble: (scene: Scene) => Promise<void>): Promise<void> {
  const scene = new Scene(cluster);
  await scene.setUp();
  const faults = new Faults(cluster);
  const writing = scene.write();
  await trouble(scene);
  cluster.world.isWorking = false;
  await Promise.all([faults.repairAll(), writing]);
  await scene.checkRows();
}

/** Of five nodes, at most two can be drained. Five copies then need the drained ones too. */
async function overlapDrains(scene: Scene): Promise<void> {
  const machines = scene.draw.shuffle(scene.cluster.machines).slice(1);
  const answers = await Promise.all(
    machines.map((one) => scene.ask(`drain ${one.id}`, ({ db }) => db.cluster.drain(one.id), one)),
  );
  const drained = machines.filter((_, at) => answers[at]?.kind === 'done').map(({ id }) => id);
  if (drained.length > 2 || (scene.isCalm && drained.length < 2))
    scene.world.violate('placement', `the drains of ${drained.join()} were accepted`);
  await addDatabases(scene);
  await scene.expectSettled(REPAIR_MS, drained);
  await scene.insist('five copies', ({ db }) => db.databases.configure('small1', { copies: 5 }));
  await scene.expectSettled(REPAIR_MS, []);
}

async function repairBesideFullDisk(scene: Scene): Promise<void> {
  const level = scene.draw.pick(['low', 'full', 'small'] as const);
  scene.fill(scene.machine(4), level);
  scene.lose(scene.machine(3));
  const empty = level === 'small' ? ['n3'] : ['n3', 'n4'];
  await scene.expectSettled(REPAIR_MS, empty);
  await scene.world.sleep(scene.isCalm ? 0 : scene.world.plan.workMs);
  await scene.expect('n4 present', REPAIR_MS, ({ report }) =>
    report.nodes.every(({ id, state }) => id === 'n3' || state === 'ready'),
  );
  const to = ['n1', 'n2', 'n4'];
  const answer = await scene.ask('move', ({ db }) => db.databases.move('large1', to));
  if (answer.kind === 'done') scene.world.violate('placement', 'a move to a full disk is accepted');
  await addDatabases(scene);
  await scene.insist('rebalance', ({ db }) => db.cluster.rebalance());
  await scene.expectSettled(REPAIR_MS, empty);
}

async function repairWithoutRoom(scene: Scene): Promise<void> {
  scene.fill(scene.machine(4), 'small');
  scene.fill(scene.machine(5), 'full');
  scene.lose(scene.machine(3));
  await scene.expect(
    'small ones repaired, and large ones reported',
    REPAIR_MS,
    ({ report: { lacking, stuck, problems } }) =>
      lacking === LARGE.length && stuck === LARGE.length && /large1.*room/.test(problems.join()),
  );
  scene.free(scene.machine(5));
  await scene.expectSettled(REPAIR_MS, ['n3']);
}

/** After a power failure, the large rows are only in logs that cannot be applied yet. */
async function repairAfterBlackout(scene: Scene): Promise<void> {
  const { cluster, world } = scene;
  scene.fill(scene.machine(4), 'small');
  scene.fill(scene.machine(5), 'full');
  scene.lose(scene.machine(3));
  for (const machine of cluster.members) {
    machine.crash('power');
    world.starved.add(machine.id);
    machine.start();
  }
  await scene.expect('moving a small one', REPAIR_MS, ({ databases }) =>
    databases.some(({ name, movingTo }) => SMALL.includes(name) && movingTo !== undefined),
  );
  world.starved.clear();
  scene.free(scene.machine(5));
  await scene.expectSettled(STUCK_MS, ['n3']);
}

/** n4 is connected and has room, but takes no entries. In half of the runs, so does n5 at first. */
async function repairOnDeafNodes(scene: Scene): Promise<void> {
  const { starved } = scene.world;
  starved.add('n4');
  scene.lose(scene.machine(3));
  if (scene.draw.percent(50)) {
    starved.add('n5');
    await scene.expect(
      'reported as stuck, with further moves under way',
      2 * STUCK_MS,
      ({ report, databases }) =>
        report.problems.some((problem) => problem.includes('no progress')) &&
        databases.filter(({ movingTo }) => movingTo !== undefined).length > 2,
    );
    starved.delete('n5');
  }
  await scene.expectSettled(2 * STUCK_MS, ['n3', 'n4']);
  starved.clear();
}

/** No single absence of n3 is long enough for its replacement. */
async function crashOften(scene: Scene): Promise<void> {
  const machine = scene.machine(3);
  const crashing = { isOver: false };
  const crash = async (): Promise<void> => {
    while (!crashing.isOver) {
      machine.crash('kill');
      await scene.world.sleep(2000);
      machine.start();
      await scene.world.sleep(1500);
    }
  };
  const crashed = crash();
  await scene.expectSettled(REPAIR_MS, ['n3']);
  crashing.isOver = true;
  await crashed;
  const mostPerNode = scene.isCalm ? SMALL.length : SMALL.length + LARGE.length;
  await scene.expect('spread over n4 and n5', 0, ({ report }) =>
    report.nodes.every(({ id, databases }) => id < 'n4' || databases <= mostPerNode),
  );
}

/** Makes a database in each way. */
async function addDatabases(scene: Scene): Promise<void> {
  await scene.insist('create', ({ db }) => db.databases.create('created'));
  await scene.insist('fork', ({ db }) => db.databases.fork('large1', 'large-fork'));
  await scene.insist('load', async ({ db, node }) =>
    db.databases.load('large-load', upload(await backUp(node, 'large2')), { onWarning: () => {} }),
  );
  await scene.insist('restore', async ({ db }) => {
    const { index } = await db.database('large-fork').execute('INSERT INTO bulk VALUES (1)');
    await db.databases.restore('large-fork', { at: index, force: true });
  });
}
