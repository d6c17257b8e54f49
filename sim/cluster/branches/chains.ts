/** A script in which a chain, and not the whole cluster, gets another past. */

import { must } from '../../../src/base/pure/assert.ts';
import { UPLOADED_MS } from './mishaps.ts';
import type { BranchScene } from './scene.ts';
import { archive } from './scripts.ts';

/** A chain loses its only member, and the operator restarts it empty. Only the archive has more. */
export async function restartTheChain(scene: BranchScene): Promise<void> {
  const { model, production } = scene;
  const lost = must(production.machines.at(-1), () => 'Production has no machine');
  const chain = { order: [lost.id], minimum: 1 };
  await production.read('create a chain', ({ node }) =>
    node.databases.create('stock', 5000, { protocol: 'chain', chain }),
  );
  production.past.states.set('stock', []);
  await archive(scene, ['main', 'stock', 'stock', 'stock', 'stock', 'stock', 'stock']);
  lost.crash('power');
  production.machines = production.machines.slice(0, -1);
  // The new writer cannot compare the chain's log before the chain has restarted.
  await scene.restart();
  await scene.world.sleep(UPLOADED_MS);
  model.onMishap();
  const { states, writes } = production.past;
  const kept = writes.difference(new Set(states.get('stock')));
  production.past = model.begin(new Map([...states, ['stock', []]]), kept);
  await production.read('restart the chain', async ({ node }) => {
    const known = node.databases.known().find(({ name }) => name === 'stock');
    const { epoch } = must(known?.chain, () => 'The chain has no layout');
    const restart = { order: [production.first.id], restartEpoch: epoch };
    await node.databases.configure('stock', { chain: restart }, 5000);
  });
  await production.read('remove the member', ({ node }) =>
    node.databases.main.remove(lost.id, 5000),
  );
  await scene.world.sleep(UPLOADED_MS);
  await archive(scene, ['main', 'stock']);
  await scene.dismissAll();
}
