/** Requests that would give an application an old volume, or a part of one. */

import { CatalogTable } from '../../../src/cluster/catalog/table.ts';
import { plan } from '../../../src/cluster/catalog/transitions.ts';
import { MoveIn } from '../../../src/volume/store/move-in.ts';
import { intercept } from '../intercept.ts';
import type { ManageScene, VolumeCall } from './scene.ts';

/** Each such request is refused. */
export async function meetGuards(scene: ManageScene): Promise<void> {
  await attachWithoutFiles(scene);
  await scene.create('shop');
  await undropLate(scene);
  await useHalfRestored(scene);
}

/** A cluster from the archive has the newest settings, even with the files of an earlier time. */
async function attachWithoutFiles(scene: ManageScene): Promise<void> {
  using _noFiles = intercept(MoveIn.prototype, 'run', () => () => Promise.resolve(''));
  await scene.command('create', 'bare', (management) =>
    management.create({ volume: 'bare', settings: {}, source: null }),
  );
  await expectRefusal(scene, 'it lacks its first files', attaching('bare'));
}

/** The request has passed its node's checks before the volume came back, and was dropped again. */
async function undropLate(scene: ManageScene): Promise<void> {
  const first = await scene.drop('shop');
  await scene.undrop(first);
  const second = await scene.drop('shop');
  await expectRefusal(scene, 'undone already', ({ restores }) => restores.undrop('shop', first.id));
  await scene.undrop(second);
}

/** The catalog is as after a restore of the cluster that has ended between two databases. */
async function useHalfRestored(scene: ManageScene): Promise<void> {
  const planning = intercept(CatalogTable.prototype, 'change', (change) => {
    return function (this: CatalogTable, changes, timeoutMs) {
      planning[Symbol.dispose]();
      return change.call(this, [...plan(['shop.late']), ...changes], timeoutMs);
    };
  });
  await scene.get('change the catalog', ({ management }) => management.set('shop', {}));
  const reason = 'shop.late has not been restored';
  await expectRefusal(scene, reason, attaching('shop'));
  await expectRefusal(scene, reason, ({ management }) => management.drop('shop', false));
  await scene.cluster.insist(scene.first, {
    client: 'operator',
    what: 'give shop.late up',
    run: ({ db }) => db.databases.drop('shop.late'),
  });
  await scene.compare('shop');
}

function attaching(volume: string): VolumeCall<unknown> {
  return ({ attachments }) => attachments.attach(volume, new AbortController());
}

async function expectRefusal(
  scene: ManageScene,
  reason: string,
  run: VolumeCall<unknown>,
): Promise<void> {
  const answer = await scene.ask(`expect "${reason}"`, run);
  const said = answer.kind === 'refused' ? answer.message : answer.kind;
  if (!said.includes(reason)) throw new Error(`Expected "${reason}", but got: ${said}`);
  scene.world.count('manage: guards met');
}
