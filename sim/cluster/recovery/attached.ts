import { volumeOf } from '../../../src/cluster/catalog/volume-rules.ts';
import { type AttachScene, valueOf } from '../attach/scene.ts';
import { interruptStart, recover } from '../recover.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { starve } from './starve.ts';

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
