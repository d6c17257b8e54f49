/**
 * The survivor has a whole moment of a volume, and only a part of what follows. The volume must
 * continue from that moment, or from a later one.
 */

import type { GroupId } from '../../../src/base/pure/ids.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import type { SourceEntry } from '../../../src/volume/tables/local-folder.ts';
import type { Holder } from '../attach/holder.ts';
import { type AttachScene, valueOf } from '../attach/scene.ts';
import { unlink } from '../blobs/programs.ts';
import type { Machine } from '../machine.ts';
import { interruptStart, recover } from '../recover.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { starve } from './starve.ts';
import { commit } from './volume.ts';

/** What the survivor misses a part of. */
interface Missed {
  readonly survivor: Machine;
  readonly lacks: (group: GroupId) => boolean;
  readonly work: () => Promise<unknown>;
}

/** Most entries of the metadata's log are from the move-in, and none of those is a moment. */
export async function recoverAfterMoveIn(scene: AttachScene): Promise<void> {
  await scene.create('idle');
  const { leader, one: survivor } = scene.cast;
  const creation = { volume: 'shop', settings: {}, source: slowFolder(scene) };
  scene.model.contentsOf('shop').expect(new Set([firstFolder()]));
  valueOf(await scene.ask(leader, 'create', ({ management }) => management.create(creation)));
  await missCommits(scene, await scene.hold(leader, 'shop'), survivor);
}

/** The survivor has never had a SQLite file that was deleted before its last whole moment. */
export async function recoverAfterGap(scene: AttachScene): Promise<void> {
  await scene.create('shop');
  const { leader, one: survivor } = scene.cast;
  const holder = await scene.hold(leader, 'shop');
  const { newestId } = scene.partsOf(leader).agent.catalog;
  using _lag = starve(survivor, (group) => group === newestId + 1);
  using _history = scene.dropCalls(TOPIC.past, survivor);
  await holder.perform(commit('job.db'));
  await alternate(scene, holder, 50);
  await holder.perform(unlink('job.db'));
  await missCommits(scene, holder, survivor);
}

/** The survivor gets a snapshot of a SQLite file, while its metadata is still behind. */
export async function recoverAfterSnapshot(scene: AttachScene): Promise<void> {
  await scene.create('shop');
  const { leader, one: survivor } = scene.cast;
  const holder = await scene.hold(leader, 'shop');
  await alternate(scene, holder, 3);
  using _history = scene.dropCalls(TOPIC.past, survivor);
  const work = async (): Promise<void> => {
    {
      using _file = starve(survivor, (group) => group > holder.metadata);
      await alternate(scene, holder, 30);
      await holder.commit(30_000);
      await scene.world.sleep(70_000);
    }
    await scene.world.sleep(10_000);
  };
  await miss(scene, { survivor, work, lacks: (group) => group === holder.metadata });
}

/** Two commits are too large for the log, so each replaces the group of its file. */
export async function recoverInReload(scene: AttachScene): Promise<void> {
  await scene.create('shop');
  const { leader, one: survivor } = scene.cast;
  const holder = valueOf(await scene.attach(leader, 'shop'));
  holder.limits = { commitPages: 12 };
  await scene.expectCommit(holder);
  const work = async (): Promise<void> => {
    for (const bytes of [10, 100_000, 100_000]) {
      await holder.commit(bytes);
      await alternate(scene, holder, 1);
    }
  };
  await miss(scene, { survivor, work, lacks: () => scene.draw.percent(40) });
}

/** The volume is dropped and brought back. */
export async function recoverInUndrop(scene: AttachScene): Promise<void> {
  await scene.create('shop');
  const { leader, one: survivor } = scene.cast;
  const holder = await scene.hold(leader, 'shop');
  const work = async (): Promise<void> => {
    await alternate(scene, holder, 2);
    await holder.release();
    valueOf(await scene.ask(leader, 'drop', ({ management }) => management.drop('shop', false)));
    const request = { volume: 'shop', id: null };
    valueOf(await scene.ask(leader, 'undrop', ({ management }) => management.undrop(request)));
  };
  const lacks = (group: GroupId): boolean => scene.draw.percent(group === CLUSTER_GROUP ? 20 : 50);
  await miss(scene, { survivor, work, lacks });
}

function missCommits(scene: AttachScene, holder: Holder, survivor: Machine): Promise<void> {
  const lacks = (group: GroupId): boolean => group > holder.metadata;
  return miss(scene, { survivor, lacks, work: () => alternate(scene, holder, 10) });
}

async function miss(scene: AttachScene, { survivor, lacks, work }: Missed): Promise<void> {
  const { cluster, world, model } = scene;
  await world.sleep(300);
  world.hasLostEntries = true;
  {
    using since = model.contentsOf('shop').observe();
    using _lag = starve(survivor, lacks);
    await work();
    await world.sleep(20);
    model.contentsOf('shop').expectRecovered(since.folders);
  }
  await recover(cluster, survivor);
  await interruptStart(world, survivor);
  await scene.expectState('shop', 'free', 'lost');
  await scene.hold(survivor, 'shop', { wait: true });
}

/** Commits a row and makes a directory, in turns. */
async function alternate(scene: AttachScene, holder: Holder, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await scene.expectCommit(holder);
    await holder.perform((recording) => {
      recording.add({ kind: 'make', path: `at-${scene.world.now}`, target: null });
      recording.promise();
    });
  }
}

/** Yields the usual folder so slowly that its plain file takes many log entries. */
async function* slowFolder({ world }: AttachScene): AsyncIterable<SourceEntry> {
  async function* trickle(entry: SourceEntry): AsyncIterable<Uint8Array> {
    for await (const piece of entry.read())
      for (let at = 0; at < piece.length; at += 8) {
        if (at % 512 === 0) await world.sleep(100);
        yield piece.slice(at, at + 8);
      }
  }
  for await (const entry of localFolder(true).walk(new Set()))
    yield entry.isDatabase ? entry : { ...entry, read: () => trickle(entry) };
}
