import { parentOf } from '../../../src/base/disk/replace-file.ts';
import { leftOutRemedy } from '../../../src/cluster/catalog/left-out.ts';
import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import { type AttachScene, valueOf } from '../attach/scene.ts';
import { blobFilesOf } from '../blobs/model.ts';
import { upload } from '../blobs/programs.ts';
import { DATA } from '../machine.ts';
import { interruptStart, recover } from '../recover.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { starve } from './starve.ts';
import { commit } from './volume.ts';

/** Some volumes are newer on the survivor, and some in the archive. None may lose a commit. */
export async function recoverMixed(scene: AttachScene): Promise<void> {
  const { cluster, world, model } = scene;
  await scene.create('ahead', 'behind', 'idle', 'dropped');
  const { leader, one: survivor } = scene.cast;
  const fork = async (copy: string): Promise<void> => {
    model.contentsOf(copy).expect(new Set([firstFolder()]));
    const request = { volume: 'idle', copy, settings: {}, moment: { kind: 'now' } } as const;
    valueOf(await scene.ask(leader, 'fork', ({ management }) => management.fork(request)));
  };
  await fork('early');
  const ahead = await scene.hold(leader, 'ahead');
  const behind = await scene.hold(leader, 'behind');
  await scene.pause(3000);
  world.hasLostEntries = true;
  const { volumes } = scene.partsOf(leader).agent.catalog;
  const fed = [...volumes.values()].filter((one) => volumeOf(one) === 'ahead').map(({ id }) => id);
  const lag = starve(survivor, (group) => !fed.includes(group) && scene.draw.percent(70));
  await scene.pause(3000);
  await scene.expectCommit(ahead, behind);
  model.contentsOf('new').expect(new Set([firstFolder()]));
  const creation = { volume: 'new', settings: {}, source: localFolder(true).walk(new Set()) };
  valueOf(await scene.ask(leader, 'create', ({ management }) => management.create(creation)));
  await fork('late');
  valueOf(await scene.ask(leader, 'drop', ({ management }) => management.drop('dropped', false)));
  await scene.pause(30_000);
  cluster.bucket.isReadOnly = true;
  await scene.expectCommit(ahead);
  await scene.pause(1000);
  using last = model.contentsOf('behind').observe();
  model.contentsOf('behind').expect(last.folders);
  lag[Symbol.dispose]();
  await recover(cluster, survivor);
  cluster.bucket.isReadOnly = false;
  await interruptStart(world, survivor);
  await scene.expectState('dropped', 'undefined');
  for (const volume of ['ahead', 'behind', 'idle', 'new', 'early', 'late'])
    await scene.hold(survivor, volume, { wait: true });
}

/** The survivor has lost a SQLite file and its history. The volume must be left out. */
export async function recoverDamaged(scene: AttachScene): Promise<void> {
  const { cluster, world } = scene;
  await scene.create('shop');
  const { leader, one: survivor } = scene.cast;
  const holder = await scene.hold(leader, 'shop');
  for (let commits = 0; commits < 30; commits++) await holder.perform(commit('b.db'));
  await holder.perform(upload('large'));
  await scene.expectCommit(holder);
  await holder.release();
  await scene.pause(70_000);
  const { newestId: damaged } = scene.partsOf(leader).agent.catalog;
  world.hasLostEntries = true;
  survivor.crash('power');
  const isOfFile = new RegExp(`^${DATA}/(databases|history|pinned)/${damaged}\\b`);
  for (const path of [...survivor.disk.files()].filter((one) => isOfFile.test(one))) {
    survivor.disk.unlink(path, world.now);
    survivor.disk.keepNames(parentOf(path), world.now);
  }
  await recover(cluster, survivor);
  await scene.pause(30_000);
  const { databases } = scene.partsOf(survivor).agent.catalog;
  scene.expect(databases.has(holder.metadata), 'one damaged file has taken its volume back');
  scene.expect(databases.get(damaged)?.jumps.length === 0, 'the log has repaired the damage');
  scene.expect(blobFilesOf(survivor).size > 0, 'the blobs of the volume are gone');
  scene.expectRefused(await scene.attach(survivor, 'shop'), leftOutRemedy('shop'));
  const losses = survivor.running?.node.databases.recoveryLosses ?? [];
  const isReported = losses.some((text) => text.startsWith('The volume shop is left out'));
  scene.expect(isReported, `the node reports only: ${losses.join()}`);
}
