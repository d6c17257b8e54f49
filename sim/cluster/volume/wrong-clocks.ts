/** A volume's moments can be exported after a wrong clock, from the history and the archive. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { momentIn } from '../../../src/cluster/archive/choose.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { metadataMomentOf, parseAskedMoment } from '../../../src/volume/past/asked-moment.ts';
import { momentFromArchive } from '../../../src/volume/past/from-archive.ts';
import { piecesOfMoment } from '../../../src/volume/past/snapshot-bytes.ts';
import type { Folder } from '../../volume/folder.ts';
import { difference } from '../../volume/model.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf } from '../../volume/sqlite-program.ts';
import { rowsIn } from '../../volume/view.ts';
import type { Cluster } from '../cluster.ts';
import type { VolumeApplication } from './application.ts';
import { exportedFolder } from './exported.ts';
import { VOLUME } from './folders.ts';
import { archiveOf, collect } from './restores.ts';
import { commitRow, runProgram, startIdle } from './scripted-application.ts';

/** A time that the clocks have shown, and the folder then. */
interface Noted {
  readonly at: string;
  readonly folder: Folder;
}

type Export = (cluster: Cluster, at: string) => Promise<Folder>;

const CANDIDATES = /from index (\d+)\S* to (\d+)\S*\. Give a log index/;

/** No script makes more commits between two changes of the folder. */
const COMMITS_MAX = 3;

/** The cluster does not correct a clock that is only this much behind. */
const SLOW_MS = 700;

/** All machines lose power, start in 1970, and get the right time later. No time happens twice. */
export async function tellColdStart(cluster: Cluster): Promise<void> {
  const { world, machines } = cluster;
  const application = await startIdle(cluster);
  const noted: Noted[] = [];
  for (const program of [writeFile, commitRow, writeFile]) {
    await world.sleep(10_000);
    noted.push(await runAndNote(cluster, application, program));
  }
  for (const machine of machines) machine.crash('power');
  await world.sleep(40_000);
  noted.push({ ...must(noted.at(-1), () => 'No time'), at: timeText(world.clock.calendar()) });
  await world.sleep(10_000);
  const correct = world.clocks.shift(machines, 60_000 - world.clock.calendar(), false);
  for (const machine of machines) machine.start();
  await runAndNote(cluster, application, writeFile);
  correct();
  await world.sleep(10_000);
  noted.push(await runAndNote(cluster, application, commitRow));
  await world.sleep(5000);
  for (const read of [fromHistory, fromArchive])
    for (const { at, folder } of noted) {
      const found = await read(cluster, at).then((one) => difference(folder, one), messageOf);
      world.violate('volume', found === '' ? null : `${read.name} at ${at}: ${found}`);
    }
}

/** The clocks go back twice: over commits, and over new files. */
export async function tellRepeatedTime(cluster: Cluster): Promise<void> {
  const { world, machines } = cluster;
  const application = await startIdle(cluster);
  for (const program of [commitRows, writeFile]) {
    await world.sleep(10_000);
    const first = await runAndNote(cluster, application, program);
    await world.sleep(8000);
    await runAndNote(cluster, application, program);
    const correct = world.clocks.shift(machines, -15_000, false);
    await world.sleep(4000);
    const second = await runAndNote(cluster, application, program);
    await world.sleep(8000);
    correct();
    await world.sleep(5000);
    for (const read of [fromHistory, fromArchive]) {
      const found = await candidatesOf(cluster, read, first.at);
      const states = new Set(found.map((one) => rowsIn(one, 'a.db')));
      if (program === commitRows && states.size <= 2 * COMMITS_MAX)
        world.violate(
          'volume',
          `${read.name}: the indexes give only ${states.size} states of a.db`,
        );
      for (const { folder } of [first, second])
        if (!found.some((one) => difference(folder, one) === ''))
          world.violate('volume', `${read.name}: no index gives a folder of ${first.at}`);
    }
  }
}

/** A commit follows a new file, but a slower clock gives it an earlier time than that file. */
export async function tellSlowClock(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const application = await startIdle(cluster);
  const { machine } = must(await application.idleCopy(), () => 'No copy runs').parts;
  machine.clock.calendarAheadMs = -SLOW_MS;
  await world.sleep(2000);
  await runAndNote(cluster, application, commitRow);
  const { folder } = await runAndNote(cluster, application, writeFile);
  await machine.ask(async ({ node }) =>
    (await node.databases.find(metadataDatabaseOf(VOLUME))).transferLeadership(null, 1000),
  );
  const at = timeText(world.clock.calendar() - 10);
  await runAndNote(cluster, application, (recording) => {
    writeFile(recording);
    commitRow(recording);
  });
  const found = await fromHistory(cluster, at);
  const hasFile = found.names.size > folder.names.size;
  if (!hasFile) world.violate('volume', difference(folder, found) || null);
}

/** Follows the advice with which a time is refused. */
async function candidatesOf(cluster: Cluster, read: Export, at: string): Promise<Folder[]> {
  const refusal = await read(cluster, at).then(() => 'it was not refused', messageOf);
  const [, first, last] = must(CANDIDATES.exec(refusal), () => `${at}: ${refusal}`);
  cluster.world.count('volume time refused');
  const found: Folder[] = [];
  for (let index = Number(first); index <= Number(last); index++)
    for (let commits = 0; commits <= COMMITS_MAX; commits++)
      found.push(await read(cluster, `${index}.${commits}`));
  return found;
}

async function runAndNote(
  { world }: Cluster,
  application: VolumeApplication,
  program: (recording: Recording) => void,
): Promise<Noted> {
  const copy = must(await application.idleCopy(), () => 'No copy runs');
  if (!(await runProgram(copy, program))) throw new Error('A program has not ended');
  await world.sleep(1000);
  const { folder } = must(copy.idle, () => 'The copy is busy');
  return { at: timeText(world.clock.calendar() - 100), folder };
}

function commitRows(recording: Recording): void {
  recording.withSqlite((open) => {
    const connection = open('a.db');
    for (let row = 0; row < COMMITS_MAX; row++) connection.exec(insertOf({ rows: 1, bytes: 10 }));
    connection.close();
  });
}

function writeFile(recording: Recording): void {
  const handle = recording.open(`file-${recording.folder.names.size}`);
  recording.write(handle, 0, Uint8Array.of(1));
  recording.add({ kind: 'close', handle });
}

async function fromHistory({ machines }: Cluster, at: string): Promise<Folder> {
  const request = { volume: VOLUME, at, only: [], signal: new AbortController().signal };
  let pieces: Uint8Array[] = [];
  const outcome = await must(machines[0], () => 'No machine').ask(async ({ node }) =>
    (await node.application.share()).volumes.snapshots.withPast(request, async (given) => {
      pieces = await collect(given);
    }),
  );
  if (outcome.kind === 'error') throw outcome.error;
  return exportedFolder(pieces);
}

async function fromArchive(cluster: Cluster, at: string): Promise<Folder> {
  const nowMs = cluster.world.clock.calendar();
  const source = await archiveOf(cluster);
  const moment = momentIn(source.reader, metadataMomentOf(parseAskedMoment(at, nowMs)), nowMs);
  using found = await momentFromArchive(source, { volume: VOLUME, moment, only: [] });
  if (found.shortfall !== null) throw new Error(found.shortfall);
  return exportedFolder(await collect(piecesOfMoment(found)));
}
