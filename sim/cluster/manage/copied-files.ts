/** A SQLite file moves into a volume as one copy, while faults meet each step. */

import { FREE_BYTES } from '../../../src/base/disk/free-space.ts';
import { QuorliteError } from '../../../src/base/pure/errors.ts';
import type { Change } from '../../../src/cluster/catalog/ask.ts';
import { moved } from '../../../src/database/state/failure.ts';
import type { SourceEntry } from '../../../src/volume/tables/local-folder.ts';
import type { Answer } from '../cluster.ts';
import { beforeChange } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { firstFolder, localFolder } from '../volume/folders.ts';
import { VolumeLife } from './model.ts';
import type { ManageScene } from './scene.ts';
import { forkEarlier } from './scripts.ts';

/** What happens during a creation. */
interface Interference {
  readonly signal?: AbortSignal;
  /** Runs after the first piece of the SQLite file. */
  readonly inFile?: () => Promise<void> | void;
  /** What a second reading of that file gives. Default: there is none, as with an upload. */
  readonly again?: 'all' | 'first piece';
}

/** Within this time, all nodes notice a fault or its end. */
const SETTLE_MS = 8000;

/** A fault of this length outlasts the steps that must succeed in spite of it. */
const OUTAGE_MS = 60_000;

/** Three voters with data. */
export async function interruptCopies(scene: ManageScene): Promise<void> {
  await scene.create('shop');
  await forkEarlier(scene, 'shop', 'first');
  await cancelBeforeDecision(scene);
  await dieBeforeDecision(scene);
  await repeatCopies(scene);
  await fillDisks(scene);
  await scene.checkNoLeftovers();
}

/** The standby stops while the file is read. The maker stops as soon as it has succeeded. */
export async function copyBesideWitness(scene: ManageScene): Promise<void> {
  const [maker, standby] = scene.cluster.members as [Machine, Machine];
  await scene.create('early');
  let outage = Promise.resolve();
  const inFile = (): void => {
    outage = scene.inject(scene.draw.pick(['power', 'pause']), standby, OUTAGE_MS);
  };
  const beganAt = scene.world.now;
  const { kind } = await create(scene, 'shop', { inFile });
  scene.expect(scene.world.now - beganAt < OUTAGE_MS, 'a creation has waited for the standby');
  // The standby may have led the catalog.
  if (kind !== 'done') return await outage;
  const loss = scene.inject('power', maker, 2 * OUTAGE_MS);
  await outage;
  await scene.pause(2 * SETTLE_MS);
  scene.lives.set('shop', new VolumeLife([firstFolder()]));
  const compare = scene.holding('shop', () => Promise.resolve());
  const answer = await Promise.race([scene.ask('compare', compare, standby), loss]);
  scene.expect(answer?.kind === 'done', 'a new volume has not survived the loss of its maker');
  scene.world.count('manage: survived through a witness');
  await loss;
}

async function cancelBeforeDecision(scene: ManageScene): Promise<void> {
  const client = new AbortController();
  using _before = beforeChange(isDecision, () => {
    client.abort(new QuorliteError('moved', 'the client has left'));
    return scene.world.sleep(SETTLE_MS);
  });
  await create(scene, 'cancelled', client);
  await scene.pause(2 * SETTLE_MS);
  await expectNothingOf(scene, 'cancelled');
}

async function dieBeforeDecision(scene: ManageScene): Promise<void> {
  {
    using _before = beforeChange(isDecision, async () => {
      await scene.inject('power', scene.first, 100);
      await Promise.withResolvers().promise;
    });
    const { kind } = await create(scene, 'half', { again: 'all' });
    scene.expect(kind !== 'done', 'the file has not travelled as a copy');
  }
  await scene.create('half');
  await scene.pause(SETTLE_MS);
}

/** The first attempt of each copy fails at its end. */
async function repeatCopies(scene: ManageScene): Promise<void> {
  const repeat = async (volume: string, interference: Interference): Promise<void> => {
    using _before = beforeChange(isDecision, () => Promise.reject(moved()));
    const { kind } = await create(scene, volume, interference);
    if (interference.again === 'first piece') return await expectNothingOf(scene, volume);
    scene.expect(kind === 'done', `the copy for ${volume} was not repeated`);
    scene.lives.set(volume, new VolumeLife([firstFolder()]));
    await scene.compare(volume);
  };
  await repeat('uploaded', {});
  await repeat('reread', { again: 'all' });
  await repeat('shrunk', { again: 'first piece' });
}

/** The disks of the other nodes fill while the file is read. */
async function fillDisks(scene: ManageScene): Promise<void> {
  const others = scene.cluster.members.filter((one) => one !== scene.first);
  const leaveFree = (bytes: number): Promise<void> => {
    for (const { disk } of others) disk.capacity = { bytes, counts: () => false };
    return scene.pause(SETTLE_MS);
  };
  scene.world.space.wasShort = true;
  await create(scene, 'full', { inFile: () => leaveFree(FREE_BYTES.growth) });
  await expectNothingOf(scene, 'full');
  await leaveFree(2 ** 40);
}

function create(
  scene: ManageScene,
  volume: string,
  { signal, inFile, again }: Interference,
): Promise<Answer<unknown>> {
  async function* interrupt(entry: SourceEntry): AsyncIterable<Uint8Array> {
    let pieces = 0;
    for await (const piece of entry.read()) {
      if (pieces++ === 1) await inFile?.();
      yield piece;
    }
  }
  let isChecked = false;
  async function* reread(entry: SourceEntry): AsyncIterable<Uint8Array> {
    scene.expect(!isChecked, 'a file is read after its folder was checked for changes');
    for await (const piece of entry.read()) {
      yield piece;
      if (again === 'first piece') return;
    }
  }
  async function* entries(): AsyncIterable<SourceEntry> {
    for await (const { readAgain: _own, ...entry } of localFolder(true).walk(new Set())) {
      const second = again && { readAgain: () => reread(entry) };
      yield entry.isDatabase ? { ...entry, ...second, read: () => interrupt(entry) } : entry;
    }
    isChecked = true;
  }
  const request = { volume, settings: {}, source: entries(), ...(signal && { signal }) };
  return scene.ask(`create ${volume}`, ({ management }) => management.create(request), scene.first);
}

async function expectNothingOf(scene: ManageScene, volume: string): Promise<void> {
  const left = await scene.get(`find ${volume}`, ({ management }) => management.find(volume));
  scene.expect(left === null, `a creation that had to fail has left the volume ${volume}`);
}

function isDecision([sql]: Change): boolean {
  return sql.includes("json_set(settings, '$.volumeLoad'");
}
