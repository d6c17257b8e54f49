/** Each script aims at one part of the promise. */

import { ApplicationControl } from '../../../src/application/supervisor/control.ts';
import { must } from '../../../src/base/pure/assert.ts';
import { metadataDatabaseOf } from '../../../src/cluster/catalog/names.ts';
import { noteFormat } from '../../../src/cluster/catalog/transitions.ts';
import type { VolumeMode } from '../../../src/cluster/catalog/volume-tenures.ts';
import { portOf } from '../../../src/node/node-port.ts';
import { NodeHost } from '../../../src/replication/host/node-host.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { restoreAll } from '../archived.ts';
import { checkAtRest } from '../at-rest.ts';
import type { Answer } from '../cluster.ts';
import { beforeChange, intercept } from '../intercept.ts';
import type { Machine } from '../machine.ts';
import { recover } from '../recover.ts';
import { VOLUME } from '../volume/folders.ts';
import { setUp } from '../work.ts';
import { CUT_OFF_MS, NOTICE_MS } from './model.ts';
import { dropAndUndo, fill, fork, restore } from './operator.ts';
import { type AttachScene, valueOf } from './scene.ts';

/** A waiting node has a volume this soon after the death of its holder's process. */
const FAILOVER_MS = 2000;

/** A holder that lives keeps its volume against all but force. */
export async function refuse(scene: AttachScene): Promise<void> {
  await scene.create('shop');
  const { leader, one, other } = scene.cast;
  scene.expectRefused(await scene.attach(one, 'shpo', { wait: true }), 'there is no volume');
  const holder = await scene.hold(one, 'shop');
  const inUse = `in use on node ${one.id}`;
  for (const machine of [leader, one])
    scene.expectRefused(await scene.attach(machine, 'shop'), inUse);
  {
    using _unreachable = scene.dropCalls(TOPIC.activeCopy, other);
    scene.expectRefused(await scene.attach(other, 'shop'), inUse);
  }
  await scene.expectCommit(holder);

  // The old holder hears nothing of its successor, so only the databases can refuse it.
  using taking = scene.model.allowTaking('shop');
  scene.world.deaf.add(one.id);
  const forced = await scene.hold(other, 'shop', { force: true });
  scene.expect(!(await holder.commit()), 'two nodes write');
  scene.world.deaf.clear();
  taking[Symbol.dispose]();
  await forced.release();
  await scene.pause(3000);

  const answers = await Promise.all(scene.hosts.map((machine) => scene.attach(machine, 'shop')));
  const granted = answers.filter(({ kind }) => kind === 'done').map(valueOf);
  scene.expect(granted.length === 1, `${granted.length} of three callers have the volume`);
  scene.expect(granted[0]?.tenure === forced.tenure + 1, 'a caller has displaced another');
}

/** A caller that goes away at any moment, and a process that dies, leave no holder. */
export async function abandon(scene: AttachScene): Promise<void> {
  await scene.create('shop', 'wiki');
  const { one } = scene.cast;
  for (let patienceMs = 0.5; scene.holderOf('shop') === null; patienceMs *= 1.5) {
    await scene.pause(200);
    await scene.expectState('shop', 'free');
    await scene.attach(one, 'shop', { patienceMs });
  }
  {
    // The leader first asks when the next process has a volume of its own.
    using _late = scene.delayCalls(TOPIC.activeCopy, 5000);
    await scene.pause(500);
    await scene.inject('kill', one, 1);
    await scene.expectSoon('the node does not start', () => one.running !== null);
    await scene.hold(one, 'wiki', { wait: true });
  }
  scene.model.sparesHolders = true;
  await scene.expectState('shop', 'lost');
}

/** Idle volumes sleep while nodes wait for them, and then fail over together. */
export async function failOver(scene: AttachScene, count: number): Promise<void> {
  const { world, draw } = scene;
  const volumes = Array.from({ length: count }, (_, at) => `app${at}`);
  await scene.create(...volumes);
  const victim = draw.pick(scene.hosts);
  const waiter = draw.pick(scene.hosts.filter((one) => one !== victim));
  for (const volume of volumes) await scene.hold(victim, volume);
  const wish = { wait: true, patienceMs: 200_000 };
  const waiting = Promise.all(volumes.map((volume) => scene.hold(waiter, volume, wish)));
  await checkAtRest(scene.cluster);
  if (draw.percent(50)) await scene.pause(10_000);
  scene.model.sparesHolders = true;
  const killedMs = world.now;
  void scene.inject('kill', victim, 60_000);
  await waiting;
  const tookMs = Math.round(world.now - killedMs);
  world.note('script', `the failover took ${tookMs} ms`);
  scene.expect(tookMs <= FAILOVER_MS, `the failover took ${tookMs} ms`);
}

/** A holder outlasts a short outage of the majority, and stops in a long one or behind a cut. */
export async function cutOff(scene: AttachScene): Promise<void> {
  const { model, world } = scene;
  await scene.create('shop');
  const { leader, one, other } = scene.cast;
  const outage = (ms: number) =>
    Promise.all([leader, other].map((it) => scene.inject('kill', it, ms)));
  const holder = await scene.hold(one, 'shop');
  model.sparesHolders = true;
  await Promise.all([outage(1000), scene.expectCommit(holder)]);
  await scene.pause(CUT_OFF_MS);
  model.sparesHolders = false;

  const long = outage(30_000);
  await world.sleep(CUT_OFF_MS + NOTICE_MS);
  scene.expect(!holder.isLive, 'a holder goes on without a majority');
  await Promise.all([long, scene.hold(one, 'shop', { wait: true })]);
  await scene.pause(3000);

  const cut = scene.inject('isolate', one, 20_000);
  await scene.hold(other, 'shop');
  await cut;
}

/** A holder whose disk hangs gives up, and a drained node lets another waiting one go first. */
export async function avoidUnfit(scene: AttachScene): Promise<void> {
  const { world } = scene;
  await scene.create('shop');
  const { leader, one, other } = scene.cast;
  await scene.insist(leader, 'drain', ({ db }) => db.cluster.drain(leader.id));
  const holder = await scene.hold(one, 'shop');
  using _taking = scene.model.allowTaking('shop');
  one.disk.condition.hangUntil = world.now + 120_000;
  void holder.commit();
  const reluctant = scene.attach(leader, 'shop', { wait: true });
  const successor = await scene.hold(other, 'shop', { wait: true, patienceMs: 30_000 });
  scene.expectRefused(await scene.attach(one, 'shop', { force: true }), 'hangs');
  await successor.release();
  await scene.expectCommit(valueOf(await reluctant));
}

/** A volume goes from `run` to a caller and back, and both ignore what the other has. */
export async function passBothWays(scene: AttachScene): Promise<void> {
  const { first, model } = scene;
  const pass = (volume: string, mode: VolumeMode) =>
    scene.ask(first, `mode ${mode}`, ({ attachments }) => attachments.pass(volume, mode));
  const order = (kind: 'stop' | 'start') =>
    scene.ask(first, kind, (_, node) =>
      node.application.control.order({ kind, node: null, allowsOlder: false }, 5000),
    );
  await scene.create('shop');
  const neighbor = await scene.hold(first, 'shop');
  await scene.expectCommit(await scene.runApplication());
  scene.expectRefused(await scene.attach(first, VOLUME, { force: true }), 'belongs to the app');
  scene.expectRefused(await pass(VOLUME, 'attach'), 'quorlite app stop');
  {
    using _taking = model.allowTaking(VOLUME);
    valueOf(await order('stop'));
    valueOf(await pass(VOLUME, 'attach'));
  }
  const holder = await scene.hold(scene.otherThan(first), VOLUME);
  // The order is stored, but no node may follow it.
  await order('start');
  await scene.pause(3000);
  scene.expectRefused(await pass(VOLUME, 'run'), 'in use on node');
  await scene.expectCommit(holder);
  await holder.release();
  valueOf(await pass(VOLUME, 'run'));
  await order('start');
  await scene.expectCommit(await scene.application(), neighbor);
}

/** Whatever happens to one volume, its neighbors on the same node go on. */
export async function spareNeighbors(scene: AttachScene): Promise<void> {
  const { world } = scene;
  await scene.create('shop', 'shop2');
  const application = await scene.runApplication();
  const { machine } = application;
  const neighbors = [application, await scene.hold(machine, 'shop2')];
  const holder = await scene.hold(machine, 'shop');
  await fill(scene, 'shop', async () => {
    await scene.pause(3000);
    void holder.commit(200_000);
    await scene.expectCommit(...neighbors);
  });
  await fork(scene, 'shop', 'trial');
  await restore(scene, ['shop'], () => scene.expectCommit(holder));
  // This restore keeps the database, and so must shut the holder out.
  await restore(scene, ['shop'], () => scene.attach(machine, 'shop'));
  await dropAndUndo(scene, 'shop');
  await scene.expectCommit(...neighbors);

  using _stuck = scene.delayHeaders(metadataDatabaseOf('shop'), 60_000);
  void scene.attach(machine, 'shop');
  await scene.pause(500);
  const startedMs = world.now;
  await application.release();
  await scene.hold(machine, 'trial');
  await scene.expectCommit(await scene.application());
  scene.expect(world.now - startedMs < 10_000, 'a volume without a leader holds others up');
}

/** A witness attaches nothing, and a holder leaves the cluster only without its volume. */
export async function leave(scene: AttachScene): Promise<void> {
  const { cluster, first } = scene;
  await scene.create('shop');
  const witness = must(
    cluster.members.find(({ role }) => role === 'witness'),
    () => 'No witness',
  );
  scene.expectRefused(await scene.attach(witness, 'shop', { wait: true }), 'is a witness');
  const leaver = scene.draw.pick(scene.hosts.slice(1));
  const holder = await scene.hold(leaver, 'shop');
  const removal = await scene.ask(first, 'remove', (_, node) =>
    portOf(node, true).cluster.remove(leaver.id),
  );
  scene.expectRefused(removal, 'it has mounted shop');
  using _taking = scene.model.allowTaking('shop');
  const waiting = scene.hold(first, 'shop', { wait: true });
  leaver.isDismissed = true;
  // A node can attach a volume between that check and its removal.
  using _late = intercept(ApplicationControl.prototype, 'evacuate', () => () => Promise.resolve());
  await scene.insist(first, 'remove', ({ db }) => db.cluster.remove(leaver.id));
  await waiting;
  scene.expect(!holder.isLive, 'a removed node holds a volume');
}

/**
 * One member seems to have an old format, which holds up only the settings that need a newer one.
 * Then all nodes stop for an upgrade, and that member does not return.
 */
export async function upgrade(scene: AttachScene): Promise<void> {
  const { first: old, cluster } = scene;
  const others = cluster.machines.filter((machine) => machine !== old);
  const survivor = must(others[0], () => 'The script needs three nodes');
  {
    using _older = intercept(NodeHost.prototype, 'formatOf', (formatOf) => {
      return function (this: NodeHost, incarnation) {
        const member = this.config.members.find((one) => one.incarnation === incarnation);
        return member?.id === old.id ? 5 : formatOf.call(this, incarnation);
      };
    });
    await setUp(cluster);
    await scene.create('shop');
    const holder = await scene.hold(survivor, 'shop');
    await holder.release();
    scene.expectRefused(
      await addCache(scene, survivor),
      `Finish the upgrade: start ${old.id} with`,
    );
    await Promise.all(cluster.machines.map((machine) => machine.stop()));
  }
  // The volume must not wait for a busy leader that is late to note the format.
  const held = Promise.withResolvers<void>();
  using _busy = beforeFormatNote(() => held.promise);
  for (const machine of others) machine.start();
  await scene.expectSoon('the node does not start', () => survivor.running !== null);
  await scene.hold(survivor, 'shop', { wait: true });
  held.resolve();
  const answer = await addCache(scene, survivor);
  scene.expect(answer.kind === 'done', `the format is not raised: ${JSON.stringify(answer)}`);
  old.start();
}

/** A setting outwaits a busy leader that is late to note a format which all members have. */
export async function noteFormatLate(scene: AttachScene): Promise<void> {
  {
    using _older = intercept(NodeHost.prototype, 'formatOf', () => () => 6);
    await setUp(scene.cluster);
    await scene.create('shop');
  }
  using _busy = beforeFormatNote(() => scene.world.sleep(12_000));
  valueOf(await addCache(scene, scene.first));
}

function addCache(scene: AttachScene, machine: Machine): Promise<Answer<void>> {
  return scene.ask(machine, 'add a cache', ({ management }) =>
    management.set('shop', { cache: ['tmp'] }),
  );
}

function beforeFormatNote(act: () => Promise<unknown>): Disposable {
  const note = noteFormat(0).at(-1)?.[0];
  return beforeChange(([sql]) => sql === note, act);
}

/** The survivor has the headers and the files of tenures that its catalog has missed. */
export async function recoverBehind(scene: AttachScene): Promise<void> {
  await scene.create('shop');
  const { leader, one } = scene.cast;
  await scene.pause(1000);
  scene.world.deaf.add(one.id);
  await scene.hold(leader, 'shop');
  await scene.pause(1000);
  scene.world.hasLostEntries = true;
  await recover(scene.cluster, one);
  scene.world.deaf.clear();
  await scene.expectSoon('the survivor does not start', () => one.running !== null);
  await scene.hold(one, 'shop', { wait: true });
}

/** A cluster from the archive has the volume, attached and free. */
export async function restoreCluster(scene: AttachScene): Promise<void> {
  await scene.create('shop');
  await scene.hold(scene.first, 'shop');
  await scene.pause(15_000);
  const contents = scene.model.contentsOf('shop');
  using observed = contents.observe();
  contents.expect(observed.folders);
  await scene.hold(await restoreAll(scene.cluster), 'shop');
}
