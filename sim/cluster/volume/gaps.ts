/**
 * A volume has a busy database, a quiet one and a plain file. The archive's store takes no uploads
 * for a while, and the busy database outruns the history, so only that one gets a gap.
 *
 * The promises of docs/guide/undo-on-a-volume.md: the archive gives the latest complete moment up
 * to the time, and says if that is earlier. The history gives the moment itself, or refuses. A path
 * needs only its own data.
 */

import { isDeepStrictEqual } from 'node:util';

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { ABSORBED_MS } from '../../../src/base/pure/readings.ts';
import type { Span } from '../../../src/cluster/archive/manifest.ts';
import { LATEST, timeText } from '../../../src/database/history/moment.ts';
import type { Connection } from '../../../src/sqlite/wasm/connection.ts';
import { alignVolumes } from '../../../src/volume/past/align-volumes.ts';
import { momentFromArchive } from '../../../src/volume/past/from-archive.ts';
import { piecesOfMoment } from '../../../src/volume/past/snapshot-bytes.ts';
import { inodeAt } from '../../volume/folder.ts';
import type { Recording } from '../../volume/recording.ts';
import { insertOf, TABLE } from '../../volume/sqlite-program.ts';
import { rowsIn } from '../../volume/view.ts';
import type { Cluster } from '../cluster.ts';
import type { Running } from '../machine.ts';
import { exportedFolder } from './exported.ts';
import { VOLUME } from './folders.ts';
import type { VolumeInstance } from './instance.ts';
import { archiveOf, collect } from './restores.ts';
import { runProgram, startIdle } from './scripted-application.ts';

const BUSY = 'b.db';
const QUIET = 'job.db';
const PLAIN = 'note';
const PATHS = [PLAIN, BUSY, QUIET];

/** The store takes no uploads during these rounds. */
const OUTAGE = { from: 2, until: 9 };
const ROUNDS = 14;

/** Each change adds a row or a byte, so a state is a number for each path. */
type Counts = Readonly<Record<string, number>>;

/** The volume after one change. */
interface Step {
  readonly counts: Counts;
  readonly timeMs: number;
  /** When the last commit of the busy database began and returned. */
  readonly busy: { readonly fromMs: number; readonly toMs: number };
}

/** The script of the story. With an even seed, only the databases are written to. */
export async function tellGaps(cluster: Cluster): Promise<void> {
  const { world, bucket } = cluster;
  const application = await startIdle(cluster);
  const steps = await write(cluster, await application.idleCopy());
  await world.sleep(5000);
  const { manifest } = await bucket.read();
  const busy = Object.values(manifest.databases).find(({ name }) => name === 'b');
  const { spans } = must(busy, () => 'The archive lacks the busy database');
  if (steps.every((step) => isArchived(step, spans))) throw new Error('The archive has no gap');
  for (const [at, step] of steps.entries()) {
    const complete = steps.slice(0, at + 1).findLast((one) => isArchived(one, spans));
    await checkWhole(
      cluster,
      step,
      must(complete, () => 'The first step is not archived'),
    );
    const found = await fromHistory(cluster, step, []);
    if (typeof found !== 'string' || step === steps.at(-1))
      expect(cluster, `the history at ${timeText(step.timeMs)}`, [step.counts, found]);
  }
  for (const name of bucket.names)
    if (spans.some(({ id }) => name.startsWith(`base/${id}`))) bucket.lose(name);
  for (const step of world.drawFor('paths').shuffle(steps).slice(0, 6))
    await checkPaths(cluster, step);
  await application.check();
}

async function write({ world, bucket }: Cluster, copy: VolumeInstance | null): Promise<Step[]> {
  const draw = world.drawFor('script');
  const connections = new Map<string, Connection>();
  const steps: Step[] = [];
  await runProgram(copy, (recording) => {
    append(recording);
    for (const path of [BUSY, QUIET]) connections.set(path, connect(recording, path));
  });
  await world.sleep(5000);
  let counts: Counts = { [PLAIN]: 1, [BUSY]: 0, [QUIET]: 0 };
  let busy = { fromMs: 0, toMs: world.clock.calendar() };
  for (let round = 0; round < ROUNDS; round++) {
    bucket.isReadOnly = round >= OUTAGE.from && round < OUTAGE.until;
    for (const path of draw.shuffle(world.plan.seed % 2 === 0 ? [BUSY, QUIET] : PATHS)) {
      const bytes = path === BUSY && bucket.isReadOnly ? 150_000 : 10;
      const sql = `BEGIN; UPDATE t SET v = ''; ${insertOf({ rows: 1, bytes })}; COMMIT`;
      const fromMs = Math.floor(world.clock.calendar());
      await runProgram(copy, (recording) => {
        if (path === PLAIN) append(recording);
        else recording.withSqlite(() => connections.get(path)?.exec(sql));
      });
      const timeMs = Math.ceil(world.clock.calendar());
      if (path === BUSY) busy = { fromMs, toMs: timeMs };
      counts = { ...counts, [path]: Number(counts[path]) + 1 };
      steps.push({ counts, timeMs, busy });
      await world.sleep(draw.between(5, 300));
    }
    await world.sleep(4000);
  }
  await runProgram(copy, (recording) => {
    recording.withSqlite(() => connections.forEach((connection) => connection.close()));
  });
  return steps;
}

function connect(recording: Recording, path: string): Connection {
  return recording.withSqlite((open) => {
    const connection = open(path);
    connection.exec(`PRAGMA page_size = 4096; PRAGMA locking_mode = EXCLUSIVE;
      PRAGMA journal_mode = WAL; ${TABLE}`);
    return connection;
  });
}

function append(recording: Recording): void {
  const handle = recording.open(PLAIN);
  recording.write(handle, inodeAt(recording.folder, handle).content.size, Uint8Array.of(1));
  recording.add({ kind: 'close', handle });
}

function isArchived({ busy }: Step, spans: readonly Span[]): boolean {
  return spans.some(({ point, end }) => point.clockMs <= busy.toMs && busy.fromMs <= end.clockMs);
}

async function checkWhole(cluster: Cluster, step: Step, complete: Step): Promise<void> {
  const what = `the archive at ${timeText(step.timeMs)}`;
  const source = await archiveOf(cluster);
  const moment = { ...LATEST, clockMs: step.timeMs };
  using found = await momentFromArchive(source, { volume: VOLUME, moment, only: [] });
  expect(cluster, what, [complete.counts, countsIn(await collect(piecesOfMoment(found)), PATHS)]);
  if (complete !== step) expect(cluster, `${what}, the warning`, [true, found.warning !== null]);
  const isFar = complete.timeMs + ABSORBED_MS < step.timeMs;
  if (isFar || complete === step)
    expect(cluster, `${what}, the need to agree`, [isFar, found.shortfall !== null]);
  if (!isFar || step.busy.toMs !== step.timeMs) return;
  const restores = (allowsEarlier: boolean): Promise<boolean> =>
    alignVolumes(source, moment, allowsEarlier).then(
      ({ databases }) => databases.has('b'),
      () => false,
    );
  expect(cluster, `${what}, for a cluster`, [
    [false, true],
    [await restores(false), await restores(true)],
  ]);
}

async function checkPaths(cluster: Cluster, step: Step): Promise<void> {
  const moment = { ...LATEST, clockMs: step.timeMs };
  for (const path of [PLAIN, QUIET]) {
    const what = `${path} at ${timeText(step.timeMs)}`;
    const expected = { [path]: step.counts[path] };
    const only = [path];
    expect(cluster, `the history of ${what}`, [expected, await fromHistory(cluster, step, only)]);
    const read = async (): Promise<Counts | string> => {
      using found = await momentFromArchive(await archiveOf(cluster), {
        volume: VOLUME,
        moment,
        only,
      });
      return found.warning ?? countsIn(await collect(piecesOfMoment(found)), only);
    };
    expect(cluster, `the archive of ${what}`, [expected, await read().catch(messageOf)]);
  }
}

/** Returns the counts in an export, or its refusal. */
async function fromHistory(
  cluster: Cluster,
  { timeMs }: Step,
  only: string[],
): Promise<Counts | string> {
  const { signal } = new AbortController();
  const request = { volume: VOLUME, at: timeText(timeMs), only, signal };
  let pieces: Uint8Array[] = [];
  const run = async ({ node }: Running): Promise<void> =>
    (await node.application.share()).volumes.snapshots.withPast(request, async (given) => {
      pieces = await collect(given);
    });
  const machine = must(cluster.machines[0], () => 'No machine');
  const answer = await cluster.ask(machine, { client: 'script', what: 'export', run });
  cluster.world.count(`volume export ${answer.kind}`);
  if (answer.kind !== 'done') return JSON.stringify(answer);
  return countsIn(pieces, only.length === 0 ? PATHS : only);
}

function countsIn(pieces: readonly Uint8Array[], paths: readonly string[]): Counts {
  const folder = exportedFolder(pieces);
  const countOf = (path: string): number =>
    path === PLAIN ? inodeAt(folder, path).content.size : Number.parseInt(rowsIn(folder, path), 10);
  return Object.fromEntries(paths.map((path) => [path, countOf(path)]));
}

function expect({ world }: Cluster, what: string, [expected, found]: [unknown, unknown]): void {
  if (isDeepStrictEqual(expected, found)) return;
  world.violate('volume', `${what}: ${JSON.stringify(found)}, not ${JSON.stringify(expected)}`);
}
