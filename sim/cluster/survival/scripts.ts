/** The steps of the stories about survival. A story is a list of them. */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import { append, type Program, unlink, upload } from '../blobs/programs.ts';
import { survives } from '../losses/status.ts';
import { FILES, ROWS, type SurvivalScene } from './scene.ts';
import type { WitnessWatch } from './witness-watch.ts';

/** One step. The watch is null in a cluster without a witness. */
export type SurvivalStep = (
  scene: SurvivalScene,
  watch: WitnessWatch | null,
) => Promise<void> | void;

/** The rates of a slow link. The fastest is 1 Mbit/s. */
const BYTES_PER_MS = [30, 60, 125];

/** The room of a witness with a small disk. The clients write several times as much. */
const ROOM_BYTES = 1_000_000;

/** A witness looks at its room twice a second. The clients can write so much in between. */
const UNREVIEWED_BYTES = 700_000;

/** What is left of the reserve for slowed writers, and a link that is faster than those. */
const RESERVE_BYTES = 2_000_000;
const OUTRUN_BYTES_PER_MS = 200;

/** Databases fall asleep within this time, and the collectors of blobs run. */
const REST_MS = 12_000;

/** The standbys stay connected, and fall behind. */
export const slowStandbys: SurvivalStep = (scene) =>
  scene.limit(scene.standbys, scene.draw.pick(BYTES_PER_MS));

/** The standbys are killed, or lose power. */
export const stopStandbys: SurvivalStep = (scene) => scene.stop(scene.standbys);

/** The standbys start anew behind a slow link, and get a part of what they lack. */
export const restartStandbys: SurvivalStep = async (scene, watch) => {
  scene.stop(scene.standbys);
  await slowStandbys(scene, watch);
  for (const machine of scene.standbys) machine.start();
  await scene.pause(scene.draw.pick([100, 3000]));
};

/** The witness ends in any way, and starts again. */
export const restartWitness: SurvivalStep = async (scene, watch) => {
  const { machine } = needed(watch);
  if (scene.draw.percent(25)) await machine.stop();
  else scene.stop([machine]);
  await scene.pause(scene.draw.pick([10, 1000]));
  machine.start();
};

/** The standbys catch up, and the witness falls behind in their place for some writes. */
export const lagWitness: SurvivalStep = async (scene, watch) => {
  const { machine } = needed(watch);
  scene.heal();
  if (scene.draw.percent(50)) scene.stop([machine]);
  else scene.limit([machine], scene.draw.pick(BYTES_PER_MS));
  await writeLittle(scene, watch);
  scene.heal();
  await scene.draw.pick([slowStandbys, stopStandbys])(scene, watch);
};

/** Writes 1.2 MB of rows to one database, and some to `main`. */
export const writeRows: SurvivalStep = async ({ tables, world }) => {
  for (let row = 0; row < 36; row++) {
    await world.sleep(world.plan.thinkMs);
    await tables.write(row % 6 === 5 ? 'main' : ROWS);
  }
};

/** Writes 1.4 MB of large files, of which one is replaced and one deleted, and a SQLite file. */
export const writeFiles: SurvivalStep = (scene) =>
  scene.run(
    upload('deleted'),
    upload('replaced'),
    ...scene.uploads(7).flatMap((program) => [program, commitRows]),
    append('log', 20_000),
    upload('replaced'),
    unlink('deleted'),
  );

/** Writes 1.4 MB of large files, and no SQLite file. */
export const uploadFiles: SurvivalStep = (scene) => scene.run(...scene.uploads(10));

/** Writes just more than the logs keep. */
export const writeLittle: SurvivalStep = async (scene) => {
  const { tables, draw } = scene;
  const name = draw.pick(tables.names);
  for (let row = 0; row < 6; row++) await tables.write(name);
  await scene.run(...scene.uploads(2), commitRows);
};

/** Makes a database in each way. Only some of them get a write afterwards. */
export const makeDatabases: SurvivalStep = async ({ tables, draw }) => {
  const made = (): string[] => tables.names.filter((name) => name !== 'main' && name !== ROWS);
  await tables.create();
  await tables.load();
  await tables.fork(ROWS);
  const [restored, replaced] = draw.shuffle(made());
  if (restored !== undefined) await tables.restore(restored);
  if (replaced !== undefined && draw.percent(50)) await tables.load(replaced);
  for (const name of made()) if (draw.percent(50)) await tables.write(name);
};

/** Forks the large database. A witness with a small disk cannot keep that copy. */
export const forkRows: SurvivalStep = ({ tables }) => tables.fork(ROWS);

/** Replaces a large file, and restores the volume to the time before. */
export const restoreVolume: SurvivalStep = async (scene) => {
  await scene.run(upload('restored'), commitRows);
  await scene.run();
  await scene.pause(100);
  const life = scene.lifeOf(FILES).fork();
  const at = timeText(scene.world.clock.calendar());
  await scene.pause(100);
  await scene.run(upload('restored'), commitRows);
  const request = { token: `restore ${at}`, volumes: [FILES], at, isForced: true };
  await scene.persist('restore the volume', async ({ node }) =>
    (await node.application.share()).volumes.restores.restore(request),
  );
  scene.lives.set(FILES, life);
  scene.world.count('survival: volumes restored');
};

/** Nothing is written for a while. */
export const rest: SurvivalStep = (scene) => scene.pause(REST_MS);

/** The standbys catch up, and the witness frees its disk. */
export const catchUp: SurvivalStep = async (scene, watch) => {
  scene.heal();
  await needed(watch).expectShrunk();
};

/** The standbys catch up and stop again while the witness is away. It returns with a large disk. */
export const catchUpUnseen: SurvivalStep = async (scene, watch) => {
  const { machine } = needed(watch);
  scene.stop([machine]);
  for (const standby of scene.standbys) standby.start();
  await rest(scene, watch);
  await stopStandbys(scene, watch);
  machine.disk.capacity = null;
  machine.start();
};

/** Gives the witness a small disk, and time to measure it. */
export const shrinkDisk: SurvivalStep = async (scene, watch) => {
  needed(watch).leaveRoom(ROOM_BYTES);
  await scene.pause(REST_MS);
};

/** The witness has stayed within its room. */
export const expectWithinRoom: SurvivalStep = (_scene, watch) =>
  needed(watch).expectPeakBelow(ROOM_BYTES + UNREVIEWED_BYTES);

/** The writer is far faster than the link. Only by slowing it can the witness keep everything. */
export const outrunStandbys: SurvivalStep = async (scene, watch) => {
  const witness = needed(watch);
  witness.leaveRoom(FREE_BYTES.growth - FREE_BYTES.history + RESERVE_BYTES);
  await rest(scene, watch);
  scene.limit(scene.standbys, OUTRUN_BYTES_PER_MS);
  for (let round = 0; round < 3; round++) {
    await writeRows(scene, watch);
    await expectNoAlarm(scene, watch);
  }
  witness.expectPeakBelow(RESERVE_BYTES);
  // A volume takes no files while a member has so little space.
  witness.machine.disk.capacity = null;
};

/** The status says that the loss of the active machine would destroy the newest database. */
export const expectAlarm: SurvivalStep = async (scene) => {
  const { groups } = await scene.persist('report', ({ db }) => db.cluster.redundancy());
  const name = scene.tables.names.at(-1) as string;
  const own = groups.find(({ databases }) => databases.includes(name));
  const isNamed = own?.state === 'at-risk' && !survives(own, [scene.active.id]);
  if (!isNamed || !own.causes.some(({ kind }) => kind === 'no-room'))
    scene.world.violate('survival', `the witness has no room, but: ${JSON.stringify(own)}`);
  scene.world.count('survival: alarms raised');
};

/** The status says that the loss of the active machine would destroy the volume. */
export const expectVolumeAlarm: SurvivalStep = async (scene) => {
  const { groups } = await scene.persist('report', ({ db }) => db.cluster.redundancy());
  const own = groups.find(({ volumes }) => volumes.includes(FILES));
  if (own === undefined || survives(own, [scene.active.id]))
    scene.world.violate('survival', `the witness lacks files, but: ${JSON.stringify(own)}`);
};

/** The status says that everything would survive the loss of the active machine. */
export const expectNoAlarm: SurvivalStep = async (scene) => {
  const { groups } = await scene.persist('report', ({ db }) => db.cluster.redundancy());
  const named = groups.find((group) => !survives(group, [scene.active.id]));
  if (named !== undefined)
    scene.world.violate('alarms', `nothing is at risk, but: ${JSON.stringify(named)}`);
};

/** Destroys the active minority, and repairs the other machines. */
export const destroy: SurvivalStep = async (scene) => {
  await scene.world.sleep(scene.draw.pick([0, 0, 300, 3000]));
  scene.destroyActive();
  scene.heal();
};

/** After the loss, reads a database of which the standby has no log, while others are in use. */
export const readAmongBusy: SurvivalStep = async (scene, watch) => {
  const { tables, cluster, world } = scene;
  const busy = ['busy1', 'busy2', 'busy3', 'busy4'];
  for (const name of busy) await tables.create(name);
  await rest(scene, watch);
  await stopStandbys(scene, watch);
  await tables.load('loaded');
  await rest(scene, watch);
  await destroy(scene, watch);
  const reading = { isOver: false };
  const keepBusy = async (name: string): Promise<void> => {
    for (; !reading.isOver; await world.sleep(200))
      await cluster.ask(scene.active, {
        client: name,
        what: 'read',
        run: ({ db }) => db.database(name).query('SELECT 1', [], { level: 'linearizable' }),
      });
  };
  const readers = Promise.all(busy.map(keepBusy));
  await scene.persist('read loaded', ({ db }) => db.database('loaded').query('SELECT 1'));
  reading.isOver = true;
  await readers;
};

/** The survivors crash while the standbys get what they lack. */
export const interruptHandover: SurvivalStep = async (scene, watch) => {
  const { cluster, draw } = scene;
  await slowStandbys(scene, watch);
  for (let left = draw.between(1, 4); left > 0; left--) {
    await scene.pause(draw.pick([2000, 6000]));
    const machine = draw.pick(cluster.members);
    scene.stop([machine]);
    machine.start();
  }
  scene.heal();
};

/** Any writes between any faults, and then the loss. */
export const anySteps: SurvivalStep = async (scene, watch) => {
  const { draw } = scene;
  const ofWitness = watch === null ? [] : [restartWitness, lagWitness];
  const faults = [stopStandbys, restartStandbys, rest, ...ofWitness];
  await draw.pick([slowStandbys, stopStandbys])(scene, watch);
  for (let left = draw.between(1, 5); left > 0; left--) {
    const writes = draw.pick([
      writeLittle,
      writeLittle,
      writeRows,
      writeFiles,
      makeDatabases,
      restoreVolume,
    ]);
    const writing = writes(scene, watch);
    if (watch !== null && draw.percent(30)) {
      await scene.world.sleep(draw.exponential(100));
      await restartWitness(scene, watch);
    }
    await writing;
    if (draw.percent(70)) await draw.pick(faults)(scene, watch);
  }
  await destroy(scene, watch);
  if (draw.percent(30)) await interruptHandover(scene, watch);
};

/** Commits to a SQLite file. */
export const commitRows: Program = (recording) => {
  recording.withSqlite((open) => {
    const connection = open('b.db');
    connection.exec(`PRAGMA page_size = 4096; ${TABLE}; ${insertOf({ rows: 4, bytes: 5000 })}`);
    connection.close();
  });
};

function needed(watch: WitnessWatch | null): WitnessWatch {
  return must(watch, () => 'This step needs a witness');
}
