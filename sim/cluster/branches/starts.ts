/** Scripts in which all nodes start again with their own disks, and compare their archive. */

import { assert, must } from '../../../src/base/pure/assert.ts';
import { Sources } from '../../../src/cluster/archive/sources.ts';
import { RunSources } from '../../../src/cluster/local/run-sources.ts';
import { Machines } from '../../../src/replication/host/groups/machines.ts';
import { intercept } from '../intercept.ts';
import type { BranchScene } from './scene.ts';

/** Idle databases sleep after this time, and a writer has compared its archive. */
const QUIET_MS = 15_000;

/**
 * Logs without runs, as of release 0.8, go on during an outage, and their history expires. Nothing
 * shows that they contain the archive, but they have writes beyond its end, and so must serve.
 */
export async function startAfterOlderGap(scene: BranchScene): Promise<void> {
  using _older = intercept(RunSources.prototype, 'of', (of) => {
    return function (this: RunSources, group) {
      return Object.assign(of.call(this, group), { isSupported: () => false });
    };
  });
  await scene.restart();
  await scene.write(['stock']);
  await scene.settle();
  scene.storage.fault = 'down';
  await scene.write(['stock', 'stock']);
  scene.production.crash('kill');
  scene.model.onMishap();
  const { branch } = scene.production;
  using _expired = intercept(Sources.prototype, 'entries', (entries) => {
    return async function (this: Sources, group, after) {
      const found = await entries.call(this, group, after);
      const isKept = found.blocks.length === 0 || scene.production.branch !== branch;
      return isKept ? found : { after, blocks: [], end: after, rest: 'gap' };
    };
  });
  scene.storage.fault = null;
  await scene.production.start();
  await scene.world.sleep(QUIET_MS);
  await scene.write(['stock']);
  if (!(await scene.settle())) scene.world.violate('running', scene.production.halt);
}

/** The comparison must wake no database, also if the writer has no copy of it. */
export async function startWithSleepers(scene: BranchScene): Promise<void> {
  const { production, world } = scene;
  const names = ['one', 'two', 'three', 'four', 'five'];
  await scene.write(names);
  await scene.settle();
  await world.sleep(QUIET_MS);
  const known = must(production.first.running, () => 'Production is down').node.databases.known();
  const sleepers = new Set(known.filter(({ name }) => names.includes(name)).map(({ id }) => id));
  assert(sleepers.size === names.length, () => `Only ${sleepers.size} databases are known`);
  using _watch = intercept(Machines.prototype, 'open', (open) => {
    return function (this: Machines, group, done): void {
      if (sleepers.has(group)) world.violate('archive', `a start has woken the group ${group}`);
      open.call(this, group, done);
    };
  });
  production.crash('kill');
  for (const machine of production.machines) machine.start();
  await world.sleep(QUIET_MS);
}
