/** What docs/guide/archive.md promises about damaged objects. */

import { must } from '../../../src/base/pure/assert.ts';
import { messageOf } from '../../../src/base/pure/errors.ts';
import { storedAt } from '../../../src/database/blobs/format.ts';
import { restoreAll } from '../archived.ts';
import { blobFilesOf } from '../blobs/model.ts';
import { CHECK_MS, OBJECT_DAMAGES } from '../bucket.ts';
import type { Cluster } from '../cluster.ts';
import { illnessOf, NOTICE_MS } from '../health.ts';
import type { Machine } from '../machine.ts';
import { interruptStart, recover } from '../recover.ts';
import { ArchiveScene } from './scene.ts';

/** Each kind of object is cut, flipped and lost. The archive is healthy only after the repair. */
export async function tellRepairs(cluster: Cluster): Promise<void> {
  const { world, bucket } = cluster;
  const scene = await ArchiveScene.start(cluster);
  const blob = await scene.addFile('photo');
  await changeRate(scene, 16_777_216);
  const newest = (folder: string): string =>
    must(
      bucket.names
        .filter((name) => name.startsWith(folder))
        .sort()
        .at(-1),
      () => `Nothing is in ${folder}`,
    );
  const kinds = [
    () => blob,
    () => scene.baseOf('shop'),
    () => scene.addRow('blog'),
    () => newest('index/'),
    () => newest('keys/'),
  ];
  for (const choose of kinds)
    for (const damage of scene.draw.shuffle(OBJECT_DAMAGES)) {
      const name = await choose();
      bucket.isReadOnly = true;
      bucket.damage(name, damage);
      for (const end = world.now + 2 * CHECK_MS + 2000; world.now < end; await world.sleep(200)) {
        const isKnown = bucket.isFound(name) || world.now > end - 500;
        scene.expect(!isKnown || scene.status?.isHealthy !== true, `${damage} ${name} is healthy`);
      }
      bucket.isReadOnly = false;
      await awaitRepair(scene, 2 * NOTICE_MS);
    }
  // The spares follow with the next check, and must then stand in.
  await world.sleep(2 * CHECK_MS);
  for (const folder of ['keys/', 'index/']) scene.damage(newest(folder));
  scene.machine = await restoreAll(cluster);
  await scene.check();
  await awaitRepair(scene, NOTICE_MS);
}

/** A pass takes very long, so only its size shows that an object was cut. */
export async function tellSizes(cluster: Cluster): Promise<void> {
  const scene = await ArchiveScene.start(cluster);
  await changeRate(scene, 1);
  for (const name of [await scene.addFile('photo'), await scene.baseOf('shop')]) {
    cluster.bucket.damage(name, 'cut');
    await awaitRepair(scene, NOTICE_MS);
  }
}

/** No writer lasts for a whole pass. */
export async function tellShortWriters(cluster: Cluster): Promise<void> {
  const { bucket } = cluster;
  const scene = await ArchiveScene.start(cluster);
  const objects = [await scene.addFile('photo'), await scene.baseOf('shop')];
  for (const name of objects) bucket.damage(name, 'flip');
  bucket.damage('probe/progress', 'flip');
  let writers = 0;
  do await changeRate(scene, 131_072);
  while (scene.status?.passAgeMs === undefined && ++writers < 30);
  scene.expect(writers > 0 && writers < 30, `a pass has needed ${writers + 1} writers`);
  await changeRate(scene, 1);
  await awaitRepair(scene, NOTICE_MS);
}

/** All machines are lost, and a blob, a base and a log object are damaged. */
export async function tellRestore(cluster: Cluster): Promise<void> {
  const scene = await ArchiveScene.start(cluster);
  const blob = await scene.addFile('damaged');
  const log = await scene.addRow('blog');
  await scene.addRow('blog');
  await scene.addFile('intact');
  scene.rows.set('main', []);
  await scene.addRow('main');
  for (const name of [blob, await scene.baseOf('shop')]) scene.damage(name);
  cluster.bucket.damage(log, 'lose');
  scene.rows.set('shop', null).set('blog', [0, 1]);
  scene.files.set('damaged', null);
  scene.machine = await restoreAll(cluster, 9, (machine) => consentAfterRefusal(scene, machine));
  await scene.check();
  scene.machine.crash('power');
  scene.machine.start();
  await scene.check();
  await awaitHealth(scene);
  expectLosses(scene, [/blog is as of/, /shop is left out/]);
  // The archive now has the damaged file from the restored cluster.
  scene.machine.retire();
  scene.machine = await restoreAll(cluster, scene.machine.number + 1);
  await scene.check();
}

/** Each start without the option must stop, and name both databases. */
async function consentAfterRefusal(scene: ArchiveScene, machine: Machine): Promise<void> {
  const { world } = scene.cluster;
  const namesAll = /^(?=.*blog is as of)(?=.*shop is left out).*add --restore-earlier/s;
  for (let start = 0; start < 2; start++) {
    let outcome = 'the restore has not stopped';
    machine.onExit = (error) => {
      outcome = messageOf(error);
    };
    machine.start();
    const illness = (): string | null => (namesAll.test(outcome) ? null : outcome);
    world.violate('archive', await world.eventually(30_000, illness));
  }
  machine.onExit = null;
  machine.restores = { at: null, allowsEarlier: true };
}

/** The survivor lags and has an altered blob. The archive has other damage. */
export async function tellRecovery(cluster: Cluster): Promise<void> {
  const { world } = cluster;
  const scene = await ArchiveScene.start(cluster);
  await scene.addFile('altered');
  const copy = must(await scene.application.idleCopy(), () => 'No copy runs');
  const survivor = scene.draw.pick(cluster.members.filter((one) => one !== copy.parts.machine));
  const paths = [...blobFilesOf(survivor).values()];
  world.hasLostEntries = true;
  survivor.crash('kill');
  scene.machine = copy.parts.machine;
  await world.sleep(10_000);
  const blob = await scene.addFile('damaged');
  await scene.addRow('shop');
  await scene.addRow('blog');
  const log = await scene.addRow('blog');
  await scene.addFile('intact');
  // The application would take the damaged file for a fault.
  scene.application.end();
  // The survivor's own state of shop takes the place of that base.
  for (const name of [blob, await scene.baseOf('shop')]) scene.damage(name);
  cluster.bucket.damage(log, 'lose');
  for (const path of paths) survivor.disk.flip(path, storedAt(1000));
  scene.rows.set('blog', [0, 1, 2]);
  scene.files.set('damaged', null);
  await recover(cluster, survivor);
  await interruptStart(world, survivor);
  scene.machine = survivor;
  await awaitHealth(scene);
  expectLosses(scene, [/blog is as of/]);
  await scene.check();
}

/** Restarts the cluster with another rate, and waits for the first share. */
async function changeRate(scene: ArchiveScene, shareBytes: number): Promise<void> {
  const { world, bucket } = scene.cluster;
  bucket.shareBytes = shareBytes;
  scene.restart();
  await awaitHealth(scene);
  await world.sleep(1000);
}

/** Waits until the writer calls the archive healthy. */
export async function awaitHealth(scene: ArchiveScene): Promise<void> {
  const { world } = scene.cluster;
  const illness = (): string | null =>
    scene.status?.isHealthy === true ? null : `it is not healthy: ${JSON.stringify(scene.status)}`;
  world.violate('archive', await world.eventually(90_000, illness));
}

async function awaitRepair({ cluster }: ArchiveScene, withinMs: number): Promise<void> {
  const { world, bucket } = cluster;
  const illness = async (): Promise<string | null> => {
    const reader = await bucket.read();
    for (const [key, { spans }] of Object.entries(reader.manifest.databases))
      for (const span of spans.slice(-1))
        for await (const ref of reader.blobsOf(key, span))
          await reader.blobs.read(ref, 0, Buffer.alloc(ref.length));
    return reader.warnings[0] ?? (await illnessOf(cluster));
  };
  world.violate('archive', await world.eventually(withinMs, () => illness().catch(messageOf)));
  world.count('archive objects repaired');
}

function expectLosses(scene: ArchiveScene, expected: readonly RegExp[]): void {
  const losses = scene.status?.restoreLosses ?? [];
  const namesAll = expected.every((pattern) => losses.some((loss) => pattern.test(loss)));
  scene.expect(namesAll && losses.length === expected.length, `it reports: ${losses.join('; ')}`);
}
