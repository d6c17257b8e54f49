/**
 * The store lies, or another archive appears in its place. A restore then gives all that was
 * archived, or the writer has said that it cannot. `archive verify` agrees with the restore. No
 * object of another archive changes.
 */

import { isDeepStrictEqual } from 'node:util';

import { MemoryDisk } from '../../../src/base/disk/memory-disk.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { verifyArchive } from '../../../src/cli/archive/archive.ts';
import { type Access, numbered } from '../../../src/cluster/archive/encrypted-store.ts';
import { groupsIn } from '../../../src/cluster/archive/holders.ts';
import { openArchive, rebuildFrom } from '../../../src/cluster/archive/restore.ts';
import { contentOf } from '../../../src/cluster/objects/object-store.ts';
import { LATEST } from '../../../src/database/history/moment.ts';
import { PageFile } from '../../../src/database/history/page-file.ts';
import { restoreAll } from '../archived.ts';
import { CHECK_MS } from '../bucket.ts';
import type { Cluster } from '../cluster.ts';
import { append } from '../rows.ts';
import { LIES, MisbehavingStore } from './misbehaving-store.ts';
import { continuedCopyOf, copyOf, type Objects, strangerOf } from './other-archives.ts';
import { ArchiveScene } from './scene.ts';
import { awaitHealth } from './scripts.ts';

/** The calls of a store at which another archive can appear. */
const CALLS = ['remove', 'remove', 'put', 'list', 'get', 'has'] as const;

/** Each lie begins under a running writer, and a new writer may meet it too. */
export async function tellLies(cluster: Cluster): Promise<void> {
  const { world, bucket } = cluster;
  const [scene, store] = await startScene(cluster);
  // A writer takes a blob that is not listed for lost, and uploads it again.
  bucket.lost.set('the listing', world.now);
  for (const [name, lie] of scene.draw.shuffle(Object.entries(LIES))) {
    world.note('bucket', name);
    store.lie = lie;
    store.liePercent = 30;
    await addRow(scene);
    await world.sleep(CHECK_MS);
    expectWholeOrRefused(scene, name, await restoresThrough(scene, store));
    store.liePercent = 100;
    if (scene.draw.percent(40)) scene.restart();
    await addRow(scene);
    await world.sleep(2 * CHECK_MS);
    const isHealthy = scene.status?.isHealthy === true;
    const restores = await restoresThrough(scene, store);
    expectWholeOrRefused(scene, name, restores);
    await expectSameVerdict(scene, name, store, restores);
    const isRefused = typeof restores.lied === 'string';
    scene.expect(!isHealthy || !isRefused, `it ${name} and is healthy, but a restore fails`);
    if (name === 'lists three names') scene.expect(!isHealthy, `it ${name} and is healthy`);
    world.count('archive lies judged');
    store.lie = {};
    await awaitHealth(scene);
  }
  await spoilNewest(scene, store);
  await world.sleep(CHECK_MS);
  const readable = ['lists three names', 'ignores ranges', 'shifts ranges'];
  store.lie = LIES[scene.draw.pick(readable)] ?? {};
  scene.machine = await restoreAll(cluster);
  await scene.check();
  store.lie = {};
}

/** Archives with fewer, as many and more log objects appear at any call, also in a cleaning. */
export async function tellOtherArchives(cluster: Cluster): Promise<void> {
  const { world, bucket } = cluster;
  const [scene, store] = await startScene(cluster);
  for (const kind of ['stranger', 'copy'] as const)
    for (const more of scene.draw.shuffle([-2, 0, 1, 5])) {
      const copy = await copyOf(bucket);
      for (let rows = 0; rows < 3; rows++) await scene.addRow('shop');
      const last = (await bucket.read()).manifest.number + more;
      const other = await (kind === 'copy'
        ? continuedCopyOf(bucket, { copy, last, timeMs: world.clock.calendar() }, scene.draw)
        : strangerOf(bucket, last, scene.draw));
      await showOther(scene, store, other);
    }
  await mixIn(scene, await strangerOf(bucket, 1, scene.draw));
  scene.machine = await restoreAll(cluster);
  await scene.check();
}

async function startScene(cluster: Cluster): Promise<[ArchiveScene, MisbehavingStore]> {
  const store = new MisbehavingStore(cluster.world.drawFor('lies'));
  const scene = await ArchiveScene.start(cluster);
  await scene.addFile('photo');
  cluster.bucket.wrap = (own) => store.wrap(own);
  scene.restart();
  await awaitHealth(scene);
  return [scene, store];
}

/**
 * The newest log object is cut or refused, under an idle, a busy and a new writer. A flipped bit
 * is left out, because only the scrubber's pass must find that.
 */
async function spoilNewest(scene: ArchiveScene, store: MisbehavingStore): Promise<void> {
  const { world, bucket } = scene.cluster;
  const newest = async (): Promise<string> => {
    await scene.addRow('shop');
    return numbered('log', (await bucket.read()).manifest.number);
  };
  for (const fault of ['cut', 'refused'])
    for (const isBusy of [true, false]) {
      const name = await newest();
      if (fault === 'refused') store.refused.add(name);
      else bucket.damage(name, 'cut');
      if (isBusy) await addRow(scene);
      await world.sleep(15 * CHECK_MS);
      await awaitHealth(scene);
      const { honest, lied } = await restoresThrough(scene, store);
      const isWhole = typeof lied !== 'string' && isDeepStrictEqual(lied, honest);
      scene.expect(isWhole, `${name} is ${fault}, and a restore gives ${JSON.stringify(lied)}`);
    }
  const name = await newest();
  store.refused.add(name);
  scene.restart();
  await world.sleep(3 * CHECK_MS);
  const error = scene.status?.error ?? '';
  scene.expect(error.includes(`${name}, make it readable`), `a new writer reports "${error}"`);
  store.refused.delete(name);
  await awaitHealth(scene);
}

/** Does not wait for the upload. */
async function addRow(scene: ArchiveScene): Promise<void> {
  const ids = scene.rows.get('blog') ?? [];
  await scene.ask(({ db }) => append(db.database('blog'), ids.length, false));
  ids.push(ids.length);
}

/** The last index of each database that a restore reaches, or its error. */
type Restored = Record<string, number> | string;

interface Restores {
  readonly honest: Restored;
  readonly lied: Restored;
}

/** No time passes meanwhile, so both restores read the same objects. */
async function restoresThrough(scene: ArchiveScene, store: MisbehavingStore): Promise<Restores> {
  const { access } = scene.cluster.bucket;
  const honest = await restore(access).catch(messageOf);
  const lied = await restore({ ...access, store: store.wrap(access.store) }).catch(messageOf);
  return { honest, lied };
}

async function restore(access: Access): Promise<Restored> {
  const reader = await openArchive(access);
  if (reader.damage !== null) return reader.damage;
  const restored: Restored = {};
  for (const archived of groupsIn(reader.manifest))
    for (const span of archived.spans.slice(-1)) {
      using pages = new PageFile(new MemoryDisk(), '/pages');
      const point = await rebuildFrom(reader, { archived, span, moment: LATEST }, pages);
      for await (const ref of reader.blobsOf(archived.key, span))
        await reader.blobs.read(ref, 0, Buffer.alloc(ref.length));
      restored[archived.key] = point.index;
    }
  return restored;
}

function expectWholeOrRefused(scene: ArchiveScene, lie: string, { honest, lied }: Restores): void {
  const outcome = `it ${lie}, and a restore gives ${JSON.stringify(lied)}`;
  scene.expect(typeof honest !== 'string', `it ${lie}, and has ${JSON.stringify(honest)}`);
  if (typeof lied === 'string') scene.expect(!lied.includes('there is no archive'), outcome);
  else scene.expect(isDeepStrictEqual(lied, honest), `${outcome}, not ${JSON.stringify(honest)}`);
}

/** Returns the databases and periods that `archive verify` calls intact, or why it fails. */
async function verify(access: Access): Promise<string[] | string> {
  const lines: string[] = [];
  const report = (...more: readonly string[]): void => void lines.push(...more);
  // SQLite's own check needs a real file, and reads nothing from the store.
  const check = (): Promise<string[]> => Promise.resolve([]);
  const scratch = { makePages: () => new PageFile(new MemoryDisk(), '/pages'), check };
  const { signal } = new AbortController();
  const code = await verifyArchive(await openArchive(access), { scratch, report }, signal);
  return code === 0 ? lines.filter((line) => !line.startsWith('Note:')) : lines.join('\n');
}

/** `archive verify` succeeds exactly if the restore does, and then names all that was archived. */
async function expectSameVerdict(
  scene: ArchiveScene,
  lie: string,
  store: MisbehavingStore,
  restores: Restores,
): Promise<void> {
  const { access } = scene.cluster.bucket;
  const honest = await verify(access).catch(messageOf);
  const lied = await verify({ ...access, store: store.wrap(access.store) }).catch(messageOf);
  const outcome = `it ${lie}, and verify says ${JSON.stringify(lied)}`;
  scene.expect(typeof honest !== 'string', `it ${lie}, and has ${JSON.stringify(honest)}`);
  // Unlike a restore, it lists whole folders, so it alone may meet a listing that does not end.
  if (typeof lied === 'string' && lied.includes('repeats a page')) return;
  const agrees = (typeof lied === 'string') === (typeof restores.lied === 'string');
  scene.expect(agrees, `${outcome}, but a restore gives ${JSON.stringify(restores.lied)}`);
  if (typeof lied !== 'string')
    scene.expect(isDeepStrictEqual(lied, honest), `${outcome}, not ${JSON.stringify(honest)}`);
}

/** Shows `other` from a drawn call on, while the cluster writes, and takes it away again. */
async function showOther(
  scene: ArchiveScene,
  store: MisbehavingStore,
  other: Objects,
): Promise<void> {
  const { world } = scene.cluster;
  const before = new Map(other);
  const call = scene.draw.pick(CALLS);
  let callsLeft = scene.draw.between(1, call === 'remove' || call === 'put' ? 2 : 12);
  store.onCall = (made) => {
    if (made !== call || --callsLeft !== 0) return;
    world.note('bucket', `another archive appears at ${call}`);
    store.other = other;
    if (scene.draw.percent(50)) store.lie = { conditions: 'ignores' };
  };
  const waiting = (): string | null => (store.other === null ? `there is no ${call}` : null);
  if (call === 'put') for (let rows = 0; rows < 2; rows++) await addRow(scene);
  world.violate('archive', await world.eventually(60_000, waiting));
  if (scene.draw.percent(50)) await addRow(scene);
  await world.sleep(3 * CHECK_MS);
  const names = new Set([...before.keys(), ...other.keys()]);
  const changed = [...names].filter((name) => before.get(name) !== other.get(name));
  scene.expect(changed.length === 0, `the other archive has changed in ${changed.join()}`);
  const { status } = scene;
  const isReported = status?.isHealthy === false && /belongs to/.test(status.error ?? '');
  scene.expect(isReported, `beside another archive, it reports ${JSON.stringify(status)}`);
  world.count('archives left alone');
  store.other = null;
  store.lie = {};
  // A writer that was refused would pause for a minute.
  scene.restart();
  await awaitHealth(scene);
}

/** Puts objects of `other` among the cluster's own, as an unfinished copy does. */
async function mixIn(scene: ArchiveScene, other: Objects): Promise<void> {
  const { world, bucket } = scene.cluster;
  const { store } = bucket.access;
  const mixed = [...other].filter(([name]) => /^(base|blob|log|index)\//.test(name));
  for (const [name, bytes] of mixed) await store.put(name, contentOf(bytes));
  await world.sleep(3 * CHECK_MS);
  for (const [name] of mixed) scene.expect(await store.has(name), `${name} was deleted`);
  for (const [name] of mixed) await store.remove(name);
}
