/**
 * The survivor of a cluster has some logs of a volume, and lacks the end of the others. After the
 * recovery, the volume must be as it was after some call. That is no earlier than the last one that
 * the survivor had whole, or that the archive had. `past-model.ts` judges this, and that
 * each earlier time gives its own state or a refusal.
 */

import { must } from '../../../src/base/pure/assert.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import { type Program, unlink, upload } from '../blobs/programs.ts';
import type { Cluster } from '../cluster.ts';
import { interruptStart, recover } from '../recover.ts';
import { runProgram, startIdle } from '../volume/scripted-application.ts';
import { starve } from './starve.ts';

const PROGRAMS = [commit('a.db'), commit('b.db'), commit('job.db'), upload('large')];

/** The script of the stories. The survivor lags in random databases. */
export function tellTornVolume(cluster: Cluster): Promise<void> {
  return tearVolume(cluster, 'any');
}

/** The survivor lacks an upload and has all commits after it, which no time may show. */
export function tellLaggingMetadata(cluster: Cluster): Promise<void> {
  return tearVolume(cluster, 'metadata');
}

async function tearVolume(cluster: Cluster, lagging: 'any' | 'metadata'): Promise<void> {
  const { world, bucket } = cluster;
  const draw = world.drawFor('script');
  const application = await startIdle(cluster);
  const operator = must(application.operator, () => 'The plan has no restores');
  const copy = must(await application.idleCopy(), () => 'No copy runs');
  const times: number[] = [];
  const work = async (): Promise<number> => {
    const deletion = draw.percent(30) ? [commit('job.db'), unlink('job.db')] : [];
    for (const program of [...draw.shuffle([...PROGRAMS, ...PROGRAMS]).slice(2), ...deletion]) {
      await runProgram(await application.idleCopy(), (recording) => program(recording, draw));
      await world.sleep(10);
      times.push(world.clock.calendar() - 5);
    }
    await world.sleep(1000);
    return world.clock.calendar();
  };
  const freezeArchive = async (): Promise<void> => {
    if (world.plan.hasArchive) await operator.awaitArchive();
    bucket.isReadOnly = true;
  };
  const survivor = draw.pick(cluster.members.filter((one) => one !== copy.parts.machine));
  const isArchiveNewer = world.plan.hasArchive && draw.percent(70);
  if (!isArchiveNewer) await freezeArchive();
  let fromMs = await work();
  world.hasLostEntries = true;
  {
    const metadata = copy.parts.store.metadata.id;
    using _lag = starve(survivor, (id) => (lagging === 'any' ? draw.percent(40) : id === metadata));
    if (lagging === 'metadata')
      await runProgram(copy, (recording) => upload('large')(recording, draw));
    if (isArchiveNewer) {
      fromMs = await work();
      await freezeArchive();
    }
    await work();
  }
  operator.model.onRecovery(fromMs);
  await recover(cluster, survivor);
  bucket.isReadOnly = false;
  await interruptStart(world, survivor);
  await application.idleCopy();
  for (const timeMs of times) {
    const isShown = await operator.browse(timeMs);
    if (!isShown && timeMs === times[0]) world.violate('volume', 'a whole moment is refused');
  }
  cluster.add('voter');
  await application.check();
}

/** Returns a program that adds a row to a SQLite file. */
export function commit(path: string, bytes = 10): Program {
  return (recording) =>
    recording.withSqlite((open) => {
      const connection = open(path);
      connection.exec(`PRAGMA page_size = 4096; ${TABLE}; ${insertOf({ rows: 1, bytes })}`);
      connection.close();
    });
}
