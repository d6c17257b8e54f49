/** The scripts that each aim at one promise of docs/reference/file-system.md. */

import { NodeBlobs, type SnapshotBlobs } from '../../../src/database/blobs/node-blobs.ts';
import { intercept } from '../intercept.ts';
import { DATA, type Machine } from '../machine.ts';
import { awaitMember, remove } from '../renewal/story.ts';
import { append, type Program, resize, unlink, upload, UPLOAD_BYTES } from './programs.ts';
import { type BlobScene, FOLDER } from './scene.ts';

/** The deaths are noted in this time, and each collector has had a round. */
const COLLECTED_MS = 5000;

const SLOW_ROUND_MS = 12_000;

/** Content takes the slow way to a leader on another node, while the collectors are slow too. */
export async function losePushes(scene: BlobScene): Promise<void> {
  const { watch } = scene;
  await scene.setHistory(0);
  watch.markMs = 700;
  for (const program of [...uploads(3), ...uploads(3), append('0', 70_000)]) {
    await scene.lead(await scene.passive());
    await scene.run(program);
    await scene.pause(300);
    watch.pushLossPercent = 100 - watch.pushLossPercent;
  }
  await scene.expectFreed();
  await scene.recoverOn(await scene.passive());
}

/** A file grows again after a cut has killed its blob, which the log still keeps. */
export async function regrow(scene: BlobScene): Promise<void> {
  await scene.setHistory(0);
  await scene.run(append('log', 100), append('log', UPLOAD_BYTES), resize('log', 50));
  await scene.pause(COLLECTED_MS);
  await scene.run(append('log', UPLOAD_BYTES));
  await scene.setHistory(3_600_000);
  await scene.compact();
  const timeMs = await scene.moment();
  await scene.run(unlink('log'), ...uploads(3));
  await scene.pause(COLLECTED_MS);
  await scene.operator.restore(timeMs);
}

/** Space comes back on every node, and then an idle volume causes no work. */
export async function freeAndRest(scene: BlobScene): Promise<void> {
  const { world, watch } = scene;
  await scene.setHistory(0);
  await scene.run(...uploads(5), unlink('0'), resize('1', 30_000), upload('2'));
  await scene.expectTidy();
  await world.sleep(70_000);
  const group = await scene.group();
  const { rounds } = watch;
  for (const endMs = world.now + 65_000; world.now < endMs; await world.sleep(1000))
    if (watch.nodes.some(({ node }) => node.host.groups.replica(group)))
      return world.violate('sleep', 'the folder of an idle volume is awake');
  if (watch.rounds > rounds) world.violate('sleep', 'an idle volume is collected again');
  await scene.reread();
}

/** The log is compacted before any collector has seen its entries. */
export async function compactEarly(scene: BlobScene): Promise<void> {
  await scene.setHistory(0);
  await beginSlowRounds(scene);
  await scene.run(upload('second'), unlink('second'));
  await scene.pause(3000);
  await scene.compact();
  await scene.expectFreed();
}

/** A deleted file outlasts checkpoints and the pruning of rows, until its history expires. */
export async function expire(scene: BlobScene): Promise<void> {
  await scene.setHistory(0);
  await scene.run(upload('old'), upload('kept'));
  await scene.pause(COLLECTED_MS);
  await scene.setHistory(90_000);
  await scene.compact();
  await scene.run(resize('old', 0));
  await scene.world.sleep(65_000);
  await scene.run(upload('new'));
  await scene.pause(COLLECTED_MS);
  await scene.expectKept();
  await scene.setHistory(1000);
  await scene.world.sleep(180_000);
  await scene.expectFreed();
}

/** A restore and its undo copy no content, and new files take the numbers of restored inodes. */
export async function restoreAndUndo(scene: BlobScene): Promise<void> {
  const { operator, watch, world } = scene;
  await scene.run(upload('old'));
  await scene.reread();
  const timeMs = await scene.moment();
  await scene.run(unlink('old'), upload('new'), upload('new'));
  await scene.pause(COLLECTED_MS);
  const { fetchedBytes } = watch;
  await operator.restore(timeMs);
  await scene.run(upload('other'));
  await scene.reread();
  await scene.pause(COLLECTED_MS);
  await operator.restore(null);
  await scene.expectKept();
  if (watch.fetchedBytes > fetchedBytes) world.violate('blobs', 'a restore has copied content');
}

/** A file is deleted, and its history too, while an export still needs it. */
export async function exportSlowly(scene: BlobScene): Promise<void> {
  await scene.run(upload('file'));
  const timeMs = await scene.moment();
  const exporting = scene.expectExport(await scene.active(), { timeMs, waitMs: 3 * COLLECTED_MS });
  await scene.pause(500);
  await scene.run(unlink('file'));
  await scene.setHistory(0);
  await exporting;
  await scene.expectFreed();
}

/** A volume is dropped during a round. Its last files stay, until it is erased. */
export async function dropAndErase(scene: BlobScene): Promise<void> {
  const { model, first } = scene;
  await beginSlowRounds(scene);
  await scene.run(upload('late'));
  await scene.insist(first, 'drop', ({ db }) => db.databases.drop(FOLDER, { force: true }));
  await scene.pause(SLOW_ROUND_MS);
  await scene.expectOfAll((node) => model.checkKept(node, null));
  await scene.insist(first, 'erase', ({ db }) => db.databases.erase(FOLDER));
  await scene.expectOfAll(({ machine }) => {
    const left = machine.disk.directories().find((path) => path.startsWith(`${DATA}/blobs/`));
    return left === undefined ? null : `${machine.id} still has ${left}`;
  });
}

/** Only the witness has the newest writes when the other voter returns. */
export async function passOnByWitness(scene: BlobScene): Promise<void> {
  const absent = await scene.passive();
  await scene.run(...uploads(4));
  await scene.pause(COLLECTED_MS);
  const group = await scene.group();
  const surplus = scene.watch.complaintOf((node) => scene.model.checkFreed(node, group));
  scene.world.violate('blobs', surplus);
  absent.crash('power');
  await scene.run(append('3', 50_000), upload('newest'));
  await scene.pause(COLLECTED_MS);
  (await scene.active()).crash('power');
  absent.start();
  await scene.run(upload('later'));
}

/** A node is sent only what it has missed, although its slow fetch is interrupted. */
export async function returnSlowly(scene: BlobScene): Promise<void> {
  const { watch, world } = scene;
  const absent = await missUploads(scene, 12);
  watch.fetchedBytes = 0;
  absent.start();
  await scene.expect(() => (watch.fetchedBytes > 4 * UPLOAD_BYTES ? null : 'nothing is fetched'));
  await scene.pause(100);
  const victim = world.plan.seed % 3 === 0 ? await scene.active() : absent;
  await scene.inject(world.plan.seed % 3 === 2 ? 'power' : 'kill', victim, 3000);
  await scene.inject('starve', absent, 3000);
  await scene.expectKept();
  if (watch.fetchedBytes > 13 * UPLOAD_BYTES)
    world.violate('blobs', `${watch.fetchedBytes} bytes were fetched for 12 files`);
  await scene.recoverOn(absent);
}

/** The files of a snapshot are deleted while a node fetches them. It needs no second snapshot. */
export async function deleteDuringSnapshot(scene: BlobScene): Promise<void> {
  const { watch, world } = scene;
  const absent = await missUploads(scene, 15);
  let snapshots = 0;
  using _count = intercept(NodeBlobs.prototype, 'fetchForSnapshot', (fetch) => {
    return function (this: NodeBlobs, ...args): Promise<SnapshotBlobs> {
      snapshots++;
      return fetch.apply(this, args);
    };
  });
  watch.fetchedBytes = 0;
  absent.start();
  await scene.expect(() => (watch.fetchedBytes > 0 ? null : 'nothing is fetched'));
  await scene.run(unlink('14'), upload('13'));
  await scene.catchUp(absent);
  await scene.expectKept();
  await scene.expectFreed();
  if (snapshots !== 1) world.violate('blobs', `${absent.id} has needed ${snapshots} snapshots`);
}

/** The leader's log stays short while a node fetches for long, and the node still catches up. */
export async function writeDuringSnapshot(scene: BlobScene): Promise<void> {
  const { world } = scene;
  const absent = await missUploads(scene, 15);
  absent.start();
  await scene.pause(2500);
  for (let left = 12; left > 0; left--) {
    await scene.run(append(`small ${left}`, 50_000), upload('14'));
    await world.sleep(300);
  }
  await scene.insist(await scene.active(), 'measure the log', async ({ node }) => {
    const { logBytes } = (await node.databases.find(FOLDER)).status();
    if (logBytes > 3 * Number(world.plan.compactBytes))
      world.violate('blobs', `the leader's log has ${logBytes} bytes`);
  });
  await scene.catchUp(absent);
}

/** A node installs a snapshot while its collector is between marking and deleting. */
export async function overtakeRound(scene: BlobScene): Promise<void> {
  const absent = await scene.passive();
  await beginSlowRounds(scene);
  const away = scene.inject('isolate', absent, 2000);
  await scene.run(...uploads(2));
  await scene.compact();
  await away;
  await scene.pause(SLOW_ROUND_MS);
  await scene.expectKept();
}

/** While a read waits for the repair of one blob, its next blob is rewritten and deleted. */
export async function rewriteDuringRead(scene: BlobScene): Promise<void> {
  await scene.setHistory(0);
  await scene.run(upload('file'));
  const first = scene.model.liveIn(await scene.group());
  await scene.reread();
  await scene.run(append('file', UPLOAD_BYTES), resize('file', UPLOAD_BYTES + 1000));
  for (const ref of first) scene.damage(await scene.active(), ref, 'content');
  scene.watch.fetchMs = 2 * COLLECTED_MS;
  await scene.reread();
}

/** Every node is replaced. A deleted file and the undo of a restore still come back. */
export async function replaceAll(scene: BlobScene): Promise<void> {
  const { cluster, operator, draw } = scene;
  const moments: number[] = [];
  for (const path of ['before the restore', 'after the restore']) {
    await scene.run(upload(path));
    moments.push(await scene.moment());
    await scene.run(unlink(path), upload('present'));
    if (moments.length === 1) await operator.restore(await scene.moment());
  }
  await scene.compact();
  scene.watch.fetchMs = draw.pick([0, 1500]);
  const old = cluster.members;
  const added = old.map(() => cluster.add('voter'));
  for (const machine of added) await awaitMember(cluster, machine);
  await scene.world.sleep(draw.below(5000));
  await scene.inject('power', draw.pick(added), 500);
  // The new nodes fetch the past even if no removal waits for that.
  if (draw.percent(50)) await scene.pause(3000).then(() => scene.expectKept());
  for (const machine of old) await remove(cluster, machine);
  await scene.expectKept();
  await operator.restore(null);
  for (const timeMs of moments) await operator.restore(timeMs);
}

/** Reads repair the active node, and `verify --full` repairs the others. */
export async function repair(scene: BlobScene): Promise<void> {
  const { holders, model, draw } = scene;
  await scene.run(...uploads(holders.length));
  await scene.expectKept();
  for (const [at, ref] of model.liveIn(await scene.group()).entries())
    for (const machine of holders.toSpliced(at, 1))
      scene.damage(machine, ref, draw.pick(['content', 'content', 'deleted'] as const));
  await scene.reread();
  await scene.verify();
  await scene.expectKept();
  await scene.recoverOn(await scene.passive());
}

/** Blobs that every node has lost keep no node from catching up, by the log or by a snapshot. */
export async function loseEverywhere(scene: BlobScene): Promise<void> {
  const { model, watch } = scene;
  const absent = await scene.passive();
  await scene.run(upload('first'));
  await scene.pause(500);
  absent.crash('kill');
  await scene.run(upload('live'), upload('dead'));
  const lost = model.liveIn(await scene.group()).slice(1);
  await scene.run(unlink('dead'), upload('intact'));
  await scene.pause(COLLECTED_MS);
  await scene.compact();
  await scene.pause(COLLECTED_MS);
  for (const ref of lost) {
    for (const { machine } of watch.nodes) scene.damage(machine, ref, 'deleted');
    model.onDamage(absent, ref.id);
  }
  absent.start();
  await scene.catchUp(absent);
  await scene.expectKept();
}

/** Resolves when each collector has marked its blobs, and is long before deleting the others. */
async function beginSlowRounds(scene: BlobScene): Promise<void> {
  scene.watch.markMs = SLOW_ROUND_MS;
  await scene.run(upload('first'));
  await scene.pause(1200);
  scene.watch.markMs = 0;
}

/** Returns a machine that is down, and needs a slow snapshot with `count` new files. */
export async function missUploads(scene: BlobScene, count: number): Promise<Machine> {
  const absent = await scene.passive();
  await scene.setHistory(0);
  await scene.lead(await scene.active());
  await scene.run(upload('a'), upload('b'));
  await scene.expectKept();
  // With a checkpoint at its log's end, the node proves its state alone. Else the pin keeps all.
  await scene.compact();
  absent.crash('kill');
  await scene.run(...uploads(count));
  await scene.compact();
  scene.watch.fetchMs = 2500;
  return absent;
}

function uploads(count: number): Program[] {
  return Array.from({ length: count }, (_, at) => upload(String(at)));
}
