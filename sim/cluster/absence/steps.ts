/**
 * The promise `absence`: a node that has missed little catches up without a snapshot, whatever the
 * others did meanwhile. What they keep for it stays within its limits, and ends with the need.
 */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { MAIN } from '../../../src/cluster/catalog/names.ts';
import { unlink, upload } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import { ROWS, type SurvivalScene } from '../survival/scene.ts';
import { commitRows } from '../survival/scripts.ts';

/** One step of a story. The scene's only standby is the node that is absent. */
export type AbsenceStep = (scene: SurvivalScene) => Promise<void> | void;

/** Databases fall asleep within this time, and the collectors of blobs run. */
const REST_MS = 14_000;

/** Each database that has changed gets a checkpoint within this time. */
const CHECKPOINT_MS = 65_000;

const SOON_MS = 60_000;

/** Nothing is written for a while. */
export const rest: AbsenceStep = (scene) => scene.pause(REST_MS);

/** The node that has no vote will be the absent one. */
export const chooseNonVoter: AbsenceStep = (scene) => {
  scene.standbys = scene.cluster.members.filter(({ role }) => role !== 'voter');
};

/** The standby ends in any way. */
export const leave: AbsenceStep = (scene) => end(scene, absentOf(scene));

/** The standby may also lose its note of which entries are committed. */
export const losePower: AbsenceStep = (scene) => absentOf(scene).crash('power');

/** Returns a step that adds rows to a database. */
export function write(name: string, rows: number): AbsenceStep {
  return async ({ tables }) => {
    for (let row = 0; row < rows; row++) await tables.write(name);
  };
}

/** Afterwards, only entries name the blobs of one file. */
export const writeFiles: AbsenceStep = (scene) =>
  scene.run(upload('deleted'), commitRows, ...scene.uploads(1), unlink('deleted'));

/** Shortens the logs of the databases that never sleep. */
export const awaitCheckpoints: AbsenceStep = (scene) => scene.pause(CHECKPOINT_MS);

/** Changes the database that never sleeps. */
export const writeMain: AbsenceStep = async (scene) => {
  const statements = ['CREATE TABLE IF NOT EXISTS awake (n)', 'INSERT INTO awake VALUES (1)'];
  await scene.persist('write to main', ({ db }) => db.batch(statements));
};

/** No node keeps entries of that database, because all have them. */
export const expectEmptyLogs: AbsenceStep = (scene) => {
  for (const machine of scene.cluster.members) {
    const { agent, node } = scene.partsOf(machine);
    const group = must(agent.named.get(MAIN), () => 'There is no main').record.id;
    const { logBytes } = must(node.host.groups.replica(group), () => 'main sleeps');
    if (logBytes > 0)
      scene.world.violate('absence', `${machine.id} keeps ${logBytes} bytes of log`);
  }
};

/** The database of the rows becomes a chain. */
export const makeChain: AbsenceStep = async (scene) => {
  await scene.persist('convert', ({ db }) => db.databases.configure(ROWS, { protocol: 'chain' }));
};

/** The other nodes restart in turn, and the clients go to any of them. */
export const restartOthers: AbsenceStep = async (scene) => {
  const others = scene.cluster.members.filter((one) => one !== absentOf(scene));
  for (const machine of scene.draw.shuffle(others)) {
    await scene.pause(scene.draw.between(0, 4000));
    await end(scene, machine);
    machine.start();
  }
  scene.active = scene.draw.pick(others.filter(({ role }) => role === 'voter'));
};

/** The standby runs for a moment behind a slow link, and gets a part of what it lacks. */
export const visit: AbsenceStep = async (scene) => {
  scene.limit(scene.standbys, 60);
  absentOf(scene).start();
  await scene.pause(scene.draw.between(100, 5000));
  expectNoSnapshot(scene);
  scene.stop(scene.standbys);
};

/** Some of the steps that an absence must outlast. */
export const anySteps: AbsenceStep = async (scene) => {
  const steps = [write(ROWS, 2), writeFiles, rest, restartOthers, visit];
  for (const step of scene.draw.shuffle([...steps, ...steps]).slice(0, 6)) await step(scene);
};

/** The standby starts, and catches up without a client's request. */
export const comeBack: AbsenceStep = async (scene) => {
  scene.heal();
  await rest(scene);
  await expectSoon(scene, async () => {
    const { groups } = await scene.persist('report', ({ db }) => db.cluster.redundancy());
    const behind = groups.find(({ causes }) => causes.length > 0);
    return behind === undefined ? null : `a copy stays behind: ${JSON.stringify(behind)}`;
  });
  await expectNothingKept(scene);
};

/** The standby has installed no snapshot since its start. */
export function expectNoSnapshot(scene: SurvivalScene): void {
  const { id, running } = absentOf(scene);
  const count = running?.node.databases.report()?.measures.dataCopiesInstalled ?? 0;
  if (count > 0) scene.world.violate('absence', `${id} has installed ${count} snapshots`);
}

/** The story has reached its subject: the logs alone no longer have what the standby lacks. */
export const expectKept: AbsenceStep = (scene) =>
  expectSoon(scene, () => (keptFilesOf(scene.active).length > 0 ? null : 'nothing is kept'));

/** No running node has files for another. */
export const expectNothingKept: AbsenceStep = (scene) =>
  expectSoon(scene, () => {
    const paths = scene.cluster.members.filter(({ running }) => running).flatMap(keptFilesOf);
    return paths.length === 0 ? null : `still kept: ${paths.join(', ')}`;
  });

/** Flips a bit in each kept file. */
export const damageKept: AbsenceStep = ({ cluster }) => {
  for (const machine of cluster.members)
    for (const path of keptFilesOf(machine)) machine.disk.flip(path, 100);
};

/** The disks become almost full, and must get the kept files back. */
export const fillDisks: AbsenceStep = async (scene) => {
  for (const { disk } of scene.cluster.members)
    disk.capacity = { bytes: FREE_BYTES.growth, counts: () => true };
  await expectNothingKept(scene);
  for (const { disk } of scene.cluster.members) disk.capacity = null;
};

/** The operator removes the standby from the cluster. */
export const removeAbsent: AbsenceStep = async (scene) => {
  const absent = absentOf(scene);
  absent.retire();
  await scene.persist('remove the node', ({ db }) => db.cluster.remove(absent.id));
};

/** After its first commits, a database that is written at a steady pace stays in memory. */
export const writeSteadily: AbsenceStep = async (scene) => {
  const pauseMs = scene.draw.pick([1.5, 6]) * scene.world.plan.sleepAfterMs;
  for (let commit = 0; commit < 7; commit++) {
    await scene.pause(pauseMs);
    const awake = scene.active.running?.node.databases.report()?.awake ?? [];
    if (commit > 2 && !awake.some(({ name }) => name === ROWS))
      scene.world.violate('absence', `the database sleeps before commit ${commit}`);
    await scene.tables.write(ROWS);
  }
};

function absentOf({ standbys }: SurvivalScene): Machine {
  return must(standbys[0], () => 'The story has no standby');
}

async function end(scene: SurvivalScene, machine: Machine): Promise<void> {
  if (machine.running !== null && scene.draw.percent(33)) await machine.stop();
  else scene.stop([machine]);
}

function keptFilesOf({ disk }: Machine): string[] {
  return disk.files().filter((path) => /\/missed\/.*log$/.test(path));
}

async function expectSoon(
  { world }: SurvivalScene,
  look: () => Promise<string | null> | string | null,
): Promise<void> {
  world.violate('absence', await world.eventually(SOON_MS, look));
}
