/** The steps of the stories about the report on redundancy. */

import { must } from '../../../src/base/pure/assert.ts';
import type { RedundancyState } from '../../../src/base/pure/redundancy.ts';
import type { Machine } from '../machine.ts';
import type { SurvivalScene } from '../survival/scene.ts';
import {
  makeDatabases,
  restartStandbys,
  slowStandbys,
  stopStandbys,
  writeLittle,
} from '../survival/scripts.ts';
import { WitnessWatch } from '../survival/witness-watch.ts';

/** Within this time, the others notice that a node has stopped or started. */
const SILENCE_MS = 8000;

/** All members are well. Each reports so at any moment, and leaves out no database. */
export async function reportWhileBusy(scene: SurvivalScene): Promise<void> {
  const { cluster, world, draw } = scene;
  const created = new Set<string>();
  const work = { isDone: false, pauseMs: 10 };
  const watch = async (machine: Machine): Promise<void> => {
    while (!work.isDone) {
      await expectHealthy(scene, machine, created);
      await world.sleep(draw.exponential(work.pauseMs));
    }
  };
  const createAndDrop = async (name: string, protocol: 'raft' | 'chain'): Promise<void> => {
    await scene.persist('create', ({ db }) => db.databases.create(name, { protocol }));
    await scene.persist('write', ({ db }) => db.database(name).execute('CREATE TABLE t (v)'));
    created.add(name);
    await world.sleep(3 * work.pauseMs);
    created.delete(name);
    await scene.persist('drop', ({ db }) => db.databases.drop(name, { onWarning() {} }));
  };
  await scene.pause(2000);
  const watching = cluster.members.map(watch);
  await writeLittle(scene, null);
  await makeDatabases(scene, null);
  await createAndDrop('chained', 'chain');
  work.pauseMs = 200;
  await slowStandbys(scene, null);
  await writeLittle(scene, null);
  await createAndDrop('late', 'raft');
  await scene.pause(2000);
  work.isDone = true;
  await Promise.all(watching);
  scene.heal();
}

async function expectHealthy(
  { world }: SurvivalScene,
  machine: Machine,
  created: ReadonlySet<string>,
): Promise<void> {
  const before = new Set(created);
  const outcome = await machine.ask(({ db }) => db.cluster.redundancy());
  const groups = outcome.kind === 'done' ? outcome.value.groups : [];
  const named = new Set(groups.flatMap(({ databases }) => databases));
  if (groups[0]?.state !== 'healthy' || !before.intersection(created).isSubsetOf(named))
    world.violate('survival', `${machine.id} reports ${JSON.stringify(outcome)}`);
  world.count('redundancy: reports');
}

/** The witness stays while it has the second copy, and leaves once the standby has caught up. */
export async function removeWitness(scene: SurvivalScene): Promise<void> {
  const witness = witnessOf(scene);
  await stopStandbys(scene, null);
  await writeLittle(scene, null);
  await scene.pause(SILENCE_MS);
  await expectState(scene, 'degraded');
  await expectRefusal(scene, witness, /second copy.*Start/);
  await restartStandbys(scene, null);
  witness.isDismissed = true;
  await scene.persist('remove the witness', ({ db }) => db.cluster.remove(witness.id));
  witness.retire();
  scene.heal();
  await expectState(scene, 'healthy');
}

/** The witness has no room. Each node says so, and the only whole copy cannot be removed. */
export async function outgrowWitness(scene: SurvivalScene): Promise<void> {
  const { active, standbys, draw } = scene;
  const witness = witnessOf(scene);
  new WitnessWatch(scene, witness).leaveRoom(0);
  await stopStandbys(scene, null);
  await scene.pause(SILENCE_MS);
  await writeLittle(scene, null);
  await scene.pause(SILENCE_MS);
  scene.stop([witness]);
  witness.start();
  await scene.pause(2 * SILENCE_MS);
  await expectState(scene, 'at-risk');
  if (!active.lines.some((line) => line.includes(`the disk of ${witness.id} could not keep`)))
    scene.world.violate('survival', `${active.id} has not logged the risk`);
  scene.stop([active]);
  scene.active = draw.pick(standbys);
  scene.active.start();
  await scene.pause(SILENCE_MS);
  await expectState(scene, 'unavailable');
  await expectRefusal(scene, active, /could not end.*Start.*quorlite recover/);
  scene.heal();
  await scene.pause(2 * SILENCE_MS);
  await expectState(scene, 'healthy');
}

/** Each node that runs gives this state. */
async function expectState(
  { cluster, world }: SurvivalScene,
  state: RedundancyState,
): Promise<void> {
  for (const machine of cluster.members.filter(({ lifetime }) => lifetime !== null)) {
    const outcome = await machine.ask(({ db }) => db.cluster.redundancy());
    if (outcome.kind !== 'done' || outcome.value.state !== state)
      world.violate('survival', `${machine.id} is not ${state}: ${JSON.stringify(outcome)}`);
  }
}

async function expectRefusal(
  { cluster, world, active }: SurvivalScene,
  { id }: Machine,
  text: RegExp,
): Promise<void> {
  const what = `remove ${id}`;
  const answer = await cluster.ask(active, {
    client: 'operator',
    what,
    run: ({ db }) => db.cluster.remove(id),
  });
  if (answer.kind !== 'refused' || answer.code !== 'membership' || !text.test(answer.message))
    world.violate('survival', `${what} is not refused: ${JSON.stringify(answer)}`);
}

function witnessOf({ cluster }: SurvivalScene): Machine {
  return must(
    cluster.members.find(({ role }) => role === 'witness'),
    () => 'This story needs a witness',
  );
}
