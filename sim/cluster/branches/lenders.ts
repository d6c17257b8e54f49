/** Scripts in which a branch is lost while it still borrows from an earlier one. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { Archive } from '../../../src/cluster/archive/branches/archive.ts';
import { create, VOLUME } from './contents.ts';
import { loseAndRestore, recover, takeDisksOf, UPLOADED_MS } from './mishaps.ts';
import type { BranchScene } from './scene.ts';
import { archive } from './scripts.ts';

const LIMIT_BYTES = 5_000_000;

/**
 * A borrowed volume gets its first SQLite file, which no lender has. The branch then gets a setting
 * that the survivor lacks, and the recovery must take it.
 */
export async function recoverBehindBorrower(scene: BranchScene): Promise<void> {
  const { world } = scene;
  await scene.production.read('create the volume', (running) => create(running, VOLUME));
  scene.production.past.states.set(VOLUME, []);
  await archive(scene, ['main']);
  scene.storage.fault = 'bases';
  await loseAndRestore(scene);
  await scene.write([VOLUME]);
  await world.sleep(UPLOADED_MS);
  const image = scene.production.takeImage();
  await scene.production.read('set a limit', ({ db }) =>
    db.databases.configure('main', { maxBytes: LIMIT_BYTES }),
  );
  await world.sleep(UPLOADED_MS);
  takeDisksOf(scene, image);
  await recover(scene, 'nothing', 'archive');
  const databases = await scene.production.read('list', ({ db }) => db.databases.list());
  const main = databases?.find(({ name }) => name === 'main');
  if (main?.settings.maxBytes !== LIMIT_BYTES)
    world.violate('restored', 'a recovery lacks the later settings of the archive');
  await scene.settle();
}

/** The lender loses the log object with the state at the fork. A reader must name that damage. */
export async function borrowBesideDamage(scene: BranchScene): Promise<void> {
  const { storage, world } = scene;
  await archive(scene, ['main']);
  await archive(scene, ['main']);
  const before = storage.paths;
  const at = await archive(scene, ['main']);
  const added = [...storage.paths.difference(before)];
  await archive(scene, ['main']);
  storage.fault = 'bases';
  await loseAndRestore(scene, { at });
  await world.sleep(UPLOADED_MS);
  scene.production.crash('power');
  const object = added.find((path) => path.startsWith('log/'));
  await storage.access().store.remove(must(object, () => 'The write has no log object'));
  const { present } = await Archive.open(storage.access());
  const told = await scene.reader
    .readAt(present.id, Infinity, ['main'])
    .then((reading) => JSON.stringify([...reading]), messageOf);
  // A summary may have a copy of the object's entries.
  const isWhole = told.includes(`"ids":[${at.served[0].get('main')?.join()}]`);
  if (!isWhole && !told.includes('The archive still has the state of'))
    world.violate('restored', `a damaged lender gives ${told}`);
}
