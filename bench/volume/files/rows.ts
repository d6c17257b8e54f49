/** The rows of the benchmark. Each returns its figures by their units. */

import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';

import { sh } from '../../../test/volume/volume-test.ts';
import { VolumeCluster } from '../cluster.ts';
import type { ClientAction, ClientJob } from './client-process.ts';
import { awaitRest, type FileClients, type FileStorage, MIB, writing } from './clients.ts';

/** The sizes of the rows. */
export interface RowSizes {
  readonly ms: number;
  readonly bigMib: number;
  readonly spaceMib: number;
  readonly missedMib: number;
  readonly files: number;
  /** How long deleted files may keep their space. */
  readonly patienceMs: number;
}

/** One round of a row on one system. */
export interface RowRound extends RowSizes {
  readonly system: FileStorage;
  readonly clients: FileClients;
  readonly round: number;
}

/** The results of one round, by their units. */
export type RowFigures = Readonly<Record<string, number>>;

/** A row. Those of one `stage` share their systems, and run in the order of `FILE_ROWS`. */
export interface FileRow {
  readonly stage: 'speed' | 'delay' | 'space';
  /** The systems that run it beside the volumes. */
  readonly beside: readonly string[];
  readonly measure: (round: RowRound) => Promise<RowFigures>;
}

const FOLDERS = ['local', 'gluster'];
const SMALL_BYTES = 4000;
const LISTED_FILES = 100;
const BULK_FILE_MIB = 8;

/** The rows, by name. */
export const FILE_ROWS: Readonly<Record<string, FileRow>> = {
  commit: { stage: 'speed', beside: FOLDERS, measure: (round) => commit(round, 1) },
  beside: { stage: 'speed', beside: FOLDERS, measure: commitBesideUpload },
  readdir: { stage: 'speed', beside: FOLDERS, measure: list },
  upload: { stage: 'speed', beside: [...FOLDERS, 'floor'], measure: (round) => upload(round, MIB) },
  big: { stage: 'speed', beside: [...FOLDERS, 'floor'], measure: writeBig },
  cold: { stage: 'speed', beside: FOLDERS, measure: readCold },
  'commit-5ms': { stage: 'delay', beside: [], measure: (round) => commit(round, 1) },
  'commit4-5ms': { stage: 'delay', beside: [], measure: (round) => commit(round, 4) },
  'small-5ms': { stage: 'delay', beside: [], measure: (round) => upload(round, SMALL_BYTES) },
  'untar-5ms': { stage: 'delay', beside: [], measure: untar },
  space: { stage: 'space', beside: [], measure: fill },
  rejoin: { stage: 'space', beside: [], measure: rejoin },
  deleted: { stage: 'space', beside: [], measure: deleteAll },
};

async function commit(round: RowRound, length: number): Promise<RowFigures> {
  const jobs = Array.from({ length }, (_, at) => timed(round, `db-${at}`, { kind: 'commit' }));
  const { rate, cpuMs, results } = await round.clients.measure(round.system, ...jobs);
  return { '/s': rate, 'CPU ms': cpuMs, 'ms p99': Math.max(...results.map(({ p99Ms }) => p99Ms)) };
}

async function commitBesideUpload(round: RowRound): Promise<RowFigures> {
  const mib = 4 * BULK_FILE_MIB;
  const commits = timed(round, 'db-0', { kind: 'commit' });
  const uploads = timed(round, 'beside', writeOf(round, mib * MIB));
  const { results } = await round.clients.measure(round.system, commits, uploads);
  const [commitRate = NaN, uploadRate = NaN] = results.map(({ count, ms }) => (1000 * count) / ms);
  return { '/s': commitRate, 'ms p99': Number(results[0]?.p99Ms), 'MiB/s': mib * uploadRate };
}

async function list(round: RowRound): Promise<RowFigures> {
  const job = { ...timed(round, 'listed', { kind: 'readdir' }), ms: round.ms / 4 };
  await writeOnce(round, writing(job.directory, { count: LISTED_FILES, bytes: 0 }));
  return { '/s': (await round.clients.measure(round.system, job)).rate };
}

async function upload(round: RowRound, bytes: number): Promise<RowFigures> {
  const job = timed(round, `upload-${round.round}`, writeOf(round, bytes));
  const { rate, cpuMs } = await round.clients.measure(round.system, job);
  return { '/s': rate, 'CPU ms': cpuMs };
}

async function writeBig(round: RowRound): Promise<RowFigures> {
  const { clients, system, bigMib } = round;
  const { rate, cpuMs, writtenBytes } = await clients.measure(system, bigFileOf(round));
  const perByte = writtenBytes / (bigMib * MIB) / system.stores.length;
  return { 'MiB/s': rate * bigMib, 'CPU ms/MiB': cpuMs / bigMib, 'B/B and node': perByte };
}

async function readCold(round: RowRound): Promise<RowFigures> {
  const { clients, system, bigMib } = round;
  await writeOnce(round, bigFileOf(round));
  await system.failOver();
  const action = { kind: 'read', bytes: bigMib * MIB } as const;
  const { rate, cpuMs } = await clients.measure(system, { ...bigFileOf(round), action });
  return { 'MiB/s': rate * bigMib, 'CPU ms/MiB': cpuMs / bigMib };
}

async function untar(round: RowRound): Promise<RowFigures> {
  const { clients, system, files } = round;
  using source = fs.mkdtempDisposableSync(`${tmpdir()}/tar-`);
  await clients.run(writing(`${source.path}/files`, { count: files, bytes: SMALL_BYTES }));
  await sh(source.path, 'tar cf files.tar files');
  const action = { kind: 'untar', archive: `${source.path}/files.tar` } as const;
  const job = { ...timed(round, `untar-${round.round}`, action), ms: 0 };
  return { '/s': files * (await clients.measure(system, job)).rate };
}

async function fill(round: RowRound): Promise<RowFigures> {
  await writeOnce(round, bulkOf(`${round.system.folder}/space`, round.spaceMib));
  return { 'MiB on disk': mibOnDisk(round.system) };
}

async function rejoin(round: RowRound): Promise<RowFigures> {
  const cluster = clusterOf(round);
  await fill(round);
  const standby = await cluster.killStandby();
  await writeOnce(round, bulkOf(`${cluster.folder}/space/missed`, round.missedMib));
  const before = loopbackBytes();
  await cluster.restart(standby);
  // The history follows the data.
  for (let last = -Infinity; loopbackBytes() - last > MIB; await delay(3000))
    last = loopbackBytes();
  return { 'MiB sent': (loopbackBytes() - before) / MIB };
}

/** Waits until at most half of the files' size is left, and the space has stopped falling. */
async function deleteAll(round: RowRound): Promise<RowFigures> {
  const cluster = clusterOf(round);
  await fill(round);
  await fs.promises.rm(`${cluster.folder}/space`, { recursive: true });
  await cluster.endHistory();
  const beganAt = performance.now();
  for (let last = Infinity; ; await delay(3000)) {
    const mib = mibOnDisk(cluster);
    const ms = performance.now() - beganAt;
    const isSteady = mib >= last && mib < round.spaceMib / 2;
    if (isSteady || ms > round.patienceMs) return { 'MiB on disk': mib, 's later': ms / 1000 };
    last = mib;
  }
}

/** Returns the job of writing so many MiB in large files. */
export function bulkOf(directory: string, mib: number): ClientJob {
  const count = Math.ceil(mib / BULK_FILE_MIB);
  return writing(directory, { count, bytes: Math.round((mib * MIB) / count) });
}

function timed({ system, ms }: RowRound, name: string, action: ClientAction): ClientJob {
  return { action, directory: `${system.folder}/${name}`, count: 1, ms };
}

function writeOf({ system }: RowRound, bytes: number): ClientAction {
  return { kind: 'write', bytes, copyTo: system.copyTo ?? [] };
}

function bigFileOf(round: RowRound): ClientJob {
  return { ...timed(round, `big-${round.round}`, writeOf(round, round.bigMib * MIB)), ms: 0 };
}

async function writeOnce({ clients, system }: RowRound, job: ClientJob): Promise<void> {
  if (fs.existsSync(job.directory)) return;
  await clients.run(job);
  await awaitRest(system.pids);
}

function clusterOf({ system }: RowRound): VolumeCluster {
  if (system instanceof VolumeCluster) return system;
  throw new Error('This row needs a volume');
}

/** Of the fullest node. `du` fails if a file vanishes under it, but still prints the sum. */
function mibOnDisk({ stores }: FileStorage): number {
  const sizeOf = (path: string): string =>
    spawnSync('du', ['-sm', path], { encoding: 'utf8' }).stdout;
  return Math.max(...stores.map((path) => Number.parseInt(sizeOf(path), 10)));
}

function loopbackBytes(): number {
  return Number(/lo:\s*(\d+)/.exec(fs.readFileSync('/proc/net/dev', 'latin1'))?.[1]);
}
