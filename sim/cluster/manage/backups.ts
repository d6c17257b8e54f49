import type { ManageScene } from './scene.ts';

/** The nodes free an erased volume within seconds. */
const FREED_MS = 30_000;

/** Forks come and go, as in a backup job. No node remembers them, and a name can return. */
export async function backUpRepeatedly(scene: ManageScene): Promise<void> {
  await scene.create('shop');
  for (const copy of ['monday', 'tuesday', 'monday']) {
    await scene.forkInUse('shop', copy);
    await scene.write(copy);
    await scene.compare(copy);
    const { id } = await scene.drop(copy);
    await scene.get('erase', ({ management }) => management.erase({ volume: copy, id }));
    await scene.pause(scene.draw.pick([0, 1000, 5000]));
  }
  await scene.pause(FREED_MS);
  for (const machine of scene.cluster.members) {
    const answer = await scene.cluster.ask(machine, {
      client: 'operator',
      what: 'count the volumes with blobs',
      run: (running) =>
        Promise.resolve([...scene.states.partsOf(running).node.blobs.volumes].length),
    });
    const hasOne = answer.kind === 'done' && answer.value === 1;
    scene.expect(hasOne, `a node remembers erased volumes: ${JSON.stringify(answer)}`);
  }
  await scene.compare('shop');
}
