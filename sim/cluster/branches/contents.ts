/**
 * How a write gets into a database or a volume, and how it is found again. Each write has an id,
 * and ids ascend. A volume spreads them over a SQLite file, a small file and a large one.
 */

import { checksum } from '../../../src/base/disk/crc.ts';
import { assert } from '../../../src/base/pure/assert.ts';
import { decodeText, encodeText, equalBytes } from '../../../src/base/pure/bytes.ts';
import { Sfc32 } from '../../../src/base/pure/prng.ts';
import { nullIf } from '../../../src/base/system/failures.ts';
import type { Volumes } from '../../../src/volume/service/volumes.ts';
import { type Folder, inodeAt } from '../../volume/folder.ts';
import { SimulatedKernel } from '../../volume/kernel.ts';
import { Recording } from '../../volume/recording.ts';
import { UPLOAD_BYTES } from '../blobs/programs.ts';
import type { Running } from '../machine.ts';
import { append, idsIn, idsOfFile } from '../rows.ts';
import { exportedFolder } from '../volume/exported.ts';
import { collect } from '../volume/restores.ts';
import { LARGE_BASE_BYTES } from './storage.ts';

/** The writes of a database or a volume, oldest first. */
export type Ids = readonly number[];

/** The name of the volume. A recovery may keep another past of it under a longer name. */
export const VOLUME = 'files';

/** The database whose base is large. */
export const PADDED = 'orders';

const FILES = ['a.db', 'large', 'notes'] as const;

const knownFiles = new Map<number, Ids>();

/** Whether a name is that of a volume. */
export function isVolume(name: string): boolean {
  return name.startsWith(VOLUME);
}

/** Makes an empty database or volume. */
export async function create(running: Running, name: string): Promise<void> {
  if (!isVolume(name)) return await running.db.databases.create(name);
  const { management } = await volumesOf(running);
  await management.create({ volume: name, settings: {}, source: null });
}

/** Drops a database or a volume, and may erase it. */
export async function drop(running: Running, name: string, erases: boolean): Promise<void> {
  const { databases } = running.db;
  const { management } = await volumesOf(running);
  await (isVolume(name) ? management.drop(name, true) : databases.drop(name));
  if (!erases) return;
  await (isVolume(name) ? management.erase({ volume: name, id: null }) : databases.erase(name));
}

/** Adds the last of `ids` to a database or a volume that has the others, in one atomic step. */
export async function write(running: Running, name: string, ids: Ids): Promise<void> {
  const id = Number(ids.at(-1));
  if (isVolume(name)) return await holdVolume(running, name, (add) => add(ids));
  const db = running.db.database(name);
  if (name === PADDED && ids.length === 1)
    await db.execute('CREATE TABLE IF NOT EXISTS pad AS SELECT randomblob(?) AS bytes', [
      LARGE_BASE_BYTES,
    ]);
  await append(db, id, false);
}

/** Holds a volume for one tenure. `use` gets a function that does what `write` does. */
export async function holdVolume<T>(
  running: Running,
  volume: string,
  use: (add: (ids: Ids) => Promise<void>) => Promise<T>,
): Promise<T> {
  const { attachments } = await volumesOf(running);
  const { signal } = new AbortController();
  await using attachment = await attachments.attach(volume, { signal, force: true });
  const { store } = attachment;
  const start = await store.start();
  return await use((ids) => writeFile(() => new SimulatedKernel(store, start, () => 0n), ids));
}

/** Reads all databases and volumes of a cluster, and changes none. An unusable volume is null. */
export async function readAll(running: Running): Promise<Map<string, Ids | null>> {
  const states = new Map<string, Ids | null>();
  for (const { name, settings } of await running.db.databases.list())
    if (settings.volume === undefined) states.set(name, await idsIn(running.db.database(name)));
  const { management, snapshots } = await volumesOf(running);
  for (const { volume, state } of management.list()) {
    const taking = state === 'unfinished' ? null : snapshots.take(volume, []);
    using snapshot = await (taking?.catch(nullIf('invalid-request')) ?? null);
    states.set(volume, snapshot && idsOfExport(await collect(snapshot.pieces)));
  }
  return states;
}

/** Returns the writes in an export of a volume. @throws if a file is damaged */
export function idsOfExport(pieces: readonly Uint8Array[]): Ids {
  const folder = exportedFolder(pieces);
  const large = bytesOf(folder, 'large');
  const uploads = idsOfText(large);
  const isWhole = large.length === 0 || equalBytes(large, largeFileOf(uploads));
  assert(isWhole, () => `The large file with ${uploads.join()} has other bytes`);
  const rows = idsOfDatabase(bytesOf(folder, 'a.db'));
  return [...rows, ...uploads, ...idsOfText(bytesOf(folder, 'notes'))].sort((a, b) => a - b);
}

/** Returns the writes in a SQLite file. Most readings meet a file that an earlier one has met. */
export function idsOfDatabase(bytes: Uint8Array): Ids {
  const sum = checksum(bytes);
  const ids = knownFiles.get(sum) ?? idsOfFile(bytes);
  knownFiles.set(sum, ids);
  return ids;
}

async function volumesOf({ node }: Running): Promise<Volumes> {
  return (await node.application.share()).volumes;
}

/** The writes of a volume go to its files in turn. */
async function writeFile(kernelOf: () => SimulatedKernel, ids: Ids): Promise<void> {
  const recording = new Recording(await kernelOf().readAll(), null);
  const turn = (ids.length - 1) % FILES.length;
  const own = ids.filter((_, at) => at % FILES.length === turn);
  if (FILES[turn] === 'a.db') addRow(recording, Number(ids.at(-1)));
  else if (FILES[turn] === 'large') replaceFile(recording, 'large', largeFileOf(own));
  else replaceFile(recording, 'notes', encodeText(`${own.join()}\n`));
  const kernel = kernelOf();
  for (const { call } of recording.calls) await kernel.call(call);
}

function addRow(recording: Recording, id: number): void {
  recording.withSqlite((open) => {
    const connection = open('a.db');
    connection.exec(`PRAGMA page_size = 4096; BEGIN;
      CREATE TABLE IF NOT EXISTS row (id); INSERT INTO row VALUES (${id}); COMMIT`);
    connection.close();
  });
}

function replaceFile(recording: Recording, path: string, bytes: Uint8Array): void {
  const handle = recording.open('next');
  recording.add({ kind: 'resize', handle, size: 0 });
  recording.write(handle, 0, bytes);
  recording.add({ kind: 'close', handle });
  recording.add({ kind: 'rename', path: 'next', to: path });
}

/** The first line has the ids, and the rest follows from the last of them. */
function largeFileOf(ids: Ids): Uint8Array {
  const random = new Sfc32(Number(ids.at(-1)), 0);
  const bytes = new Uint8Array(new Uint32Array(UPLOAD_BYTES / 4).map(() => random.uint32()).buffer);
  bytes.set(encodeText(`${ids.join()}\n`));
  return bytes;
}

function idsOfText(bytes: Uint8Array): Ids {
  if (bytes.length === 0) return [];
  const line = decodeText(bytes.subarray(0, bytes.indexOf(0x0a)));
  return line.split(',').map(Number);
}

function bytesOf(folder: Folder, path: string): Uint8Array {
  return folder.names.has(path) ? inodeAt(folder, path).content.read() : new Uint8Array();
}
