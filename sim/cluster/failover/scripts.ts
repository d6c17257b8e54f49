/** What happens to the machines of a Kubernetes cluster. The election timeout is one second. */

import { must } from '../../../src/base/pure/assert.ts';
import { timeText } from '../../../src/database/history/moment.ts';
import { ApiLink, NO_API_FAULTS } from '../../kubernetes/api-link.ts';
import { SOON_MS, valueOf } from '../attach/scene.ts';
import { drawFaults, MILD_FAULTS } from '../draw-plan.ts';
import { intercept } from '../intercept.ts';
import { failsOver, NAMESPACE } from './control-plane.ts';
import type { FailoverScene } from './scene.ts';

/** The pods of a dead machine run elsewhere within this time. */
const FAILOVER_MS = 10_000;

/** A machine with pods of each kind dies, or is cut off from all but the API. */
export async function loseMachine(scene: FailoverScene): Promise<void> {
  const { plane, draw } = scene;
  const victim = draw.pick(scene.hosts);
  await scene.deploy(victim, 'bystander', 'bare', 'opted out', 'pinned');
  await scene.deploy(victim, 'mixed', 'mixed', 'sharing', 'plain', 'plain');
  // This node still sees the old pods when their replacements exist.
  scene.kubeletOf(scene.otherThan(victim)).faults.watchLagMsMax = 2000;
  scene.promises.troubled = [victim.id];
  const outage = scene.inject(draw.pick(['power', 'kill', 'isolate'] as const), victim, 15_000);
  await scene.expectRunning(FAILOVER_MS, victim);
  await outage;
  const warnings = plane.server.list('Event').filter(({ reason }) => reason === 'NoFailover');
  for (const workload of plane.workloads) {
    const { name, trait } = workload;
    const isWarned = warnings.some(({ involvedObject }) => involvedObject.name.startsWith(name));
    const isSpared = !failsOver(workload) && trait !== 'bystander';
    scene.expect(isWarned === isSpared, `the ${trait} pod has the wrong events`);
  }
  await scene.expectHealthy();
  scene.expectRestarts(({ trait }) => (trait === 'pinned' ? 6 * scene.hosts.length : 1));
}

/** A machine dies while changes of labels take two seconds, as behind a slow admission hook. */
export async function loseMachineWithSlowLabels(scene: FailoverScene): Promise<void> {
  const victim = scene.draw.pick(scene.hosts);
  await scene.deploy(victim, 'plain');
  using _slow = intercept(ApiLink.prototype, 'send', (send) => {
    return async function (this: ApiLink, request, signal) {
      if (request.verb === 'patch' && request.kind === 'Node') await scene.world.sleep(2000);
      return await send.call(this, request, signal);
    };
  });
  scene.promises.troubled = [victim.id];
  scene.kubeletOf(victim).powerOff();
  await scene.expectRunning(FAILOVER_MS);
}

/** A machine without volumes dies just as it gets a pod. It may be removed before anybody acts. */
export async function loseIdleMachine(scene: FailoverScene): Promise<void> {
  const { plane, first } = scene;
  const victim = scene.otherThan(first);
  await scene.create('late');
  scene.promises.troubled = [victim.id];
  scene.kubeletOf(victim).powerOff();
  plane.add({ name: 'late', kind: 'StatefulSet', trait: 'plain', home: victim.id });
  if (scene.draw.percent(60)) return await scene.expectRunning(FAILOVER_MS);
  plane.server.isDown = true;
  victim.isDismissed = true;
  await scene.insist(first, 'remove', ({ db }) => db.cluster.remove(victim.id));
  plane.server.isDown = false;
  await scene.expectRunning(SOON_MS);
}

/** A workload is removed while its machine is down. Only a volume with a pod stays lost. */
export async function removeWorkload(scene: FailoverScene): Promise<void> {
  const { plane } = scene;
  const victim = scene.draw.pick(scene.hosts);
  await scene.deploy(victim, 'plain', 'plain');
  for (const { id } of scene.hosts) plane.setCordoned(id, true);
  scene.promises.troubled = [victim.id];
  scene.kubeletOf(victim).powerOff();
  await scene.expectSoon(`${victim.id} keeps its label`, () => !plane.isLabelled(victim.id));
  plane.remove(must(plane.workloads[0], () => 'No workload'));
  victim.start();
  await scene.world.sleep(45_000);
  await scene.expectState('app0', 'lost');
  await scene.world.sleep(30_000);
  await scene.expectState('app0', 'free');
  await scene.expectState('app1', 'lost');
}

/** A machine dies while the leader has no API. Of two machines, the leader may be the witness. */
export async function blindLeader(scene: FailoverScene): Promise<void> {
  const leader = scene.catalogLeader;
  const isWitnessed = scene.hosts.length === 2;
  const victim = isWitnessed ? scene.draw.pick(scene.hosts) : scene.otherThan(leader);
  await scene.deploy(victim, 'plain');
  // Kubernetes would stop scheduling pods to a machine that it cannot reach.
  if (!isWitnessed) scene.plane.server.delete('Node', { name: leader.id });
  if (!isWitnessed) scene.kubeletOf(leader).faults.isCut = true;
  scene.promises.troubled = [victim.id];
  scene.kubeletOf(victim).powerOff();
  await scene.expectRunning(FAILOVER_MS);
  await scene.expectChosen(scene.kubelets.filter(({ faults }) => !faults.isCut));
}

/** Short pauses and an outage of the API restart nothing. A death meanwhile is handled later. */
export async function loseApi(scene: FailoverScene): Promise<void> {
  const { server } = scene.plane;
  const victim = scene.draw.pick(scene.hosts);
  for (const machine of scene.hosts) await scene.deploy(machine, 'plain');
  await scene.inject('pause', victim, 1800);
  await scene.pause(2000);
  server.isDown = true;
  for (const kubelet of scene.kubelets) await scene.expectProblem(kubelet, 'API server is down');
  await scene.expectRunning(0);
  scene.promises.troubled = [victim.id];
  scene.kubeletOf(victim).powerOff();
  await scene.pause(5000);
  server.compact();
  server.isDown = false;
  await scene.expectRunning(2 * FAILOVER_MS);
  scene.expectRestarts(({ home }) => Number(home === victim.id));
}

/** A rollout restarts the pods of the first machine twice, and all others once. */
export async function rollOut(scene: FailoverScene): Promise<void> {
  const order = scene.draw.shuffle(scene.kubelets);
  const lagMs = scene.draw.pick([3, 1000]);
  for (const machine of scene.hosts) await scene.deploy(machine, 'plain');
  for (const { faults } of order) faults.watchLagMsMax = lagMs;
  for (const kubelet of order) {
    const { id } = kubelet.machine;
    scene.promises.troubled = [id];
    await kubelet.terminate();
    const left = scene.plane.server.list('Pod', { fields: { 'spec.nodeName': id } });
    scene.expect(left.length === 0, `${id} has stopped before its pods`);
    await scene.pause(1000);
    kubelet.upgrade();
    await scene.expectSoon(`${id} is not ready`, () => kubelet.isReady);
    scene.expect(scene.plane.isLabelled(id), `${id} is ready without its label`);
    await scene.pause(2000);
  }
  await scene.expectHealthy();
  scene.expectRestarts(({ home }) => (order.length > 1 && home === order[0]?.machine.id ? 2 : 1));
}

/** A reboot of all replaces no pod. A restore does, and so does a crash of all nodes. */
export async function endMounts(scene: FailoverScene): Promise<void> {
  const { first, plane, world } = scene;
  await scene.deploy(first, 'plain');
  const workload = must(plane.workloads[0], () => 'No workload');
  for (const kubelet of scene.kubelets) kubelet.powerOff();
  for (const machine of scene.hosts) machine.start();
  await scene.expectHealthy();
  scene.promises.troubled = 'any';
  await scene.pause(1000);
  const at = timeText(world.clock.calendar() - 500);
  const request = { token: at, volumes: [workload.name], at, isForced: false };
  valueOf(await scene.ask(first, 'restore', ({ restores }) => restores.restore(request)));
  await scene.expectSoon('a restore keeps its pod', () => plane.countOf(workload) === 2);
  await scene.expectRunning(SOON_MS);
  await scene.inject('blackout', first, 100);
  await scene.expectHealthy();
  scene.expectRestarts(() => 2);
}

/** A second pod waits for a volume, and is deleted. */
export async function deleteWaiting(scene: FailoverScene): Promise<void> {
  const { server } = scene.plane;
  const { one, other } = scene.cast;
  await scene.deploy(one, 'plain');
  const { targets } = must(scene.kubeletOf(other).driver, () => `${other.id} is down`);
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'app0' } }];
  scene.kubeletOf(other).faults.watchLagMsMax = 1000;
  for (const gracePeriodSeconds of [0, 30]) {
    const { metadata } = server.create('Pod', {
      metadata: { namespace: NAMESPACE, name: 'second' },
      spec: { nodeName: other.id, volumes },
    });
    void other.ask(() => targets.publish(metadata.uid, 'app0'));
    await scene.pause(2000);
    scene.expect(targets.stateOf(metadata.uid) === 'waiting', 'the mount of a new pod has ended');
    server.delete('Pod', metadata, { gracePeriodSeconds });
    await scene.expectSoon('a deleted pod still waits', () => targets.list().length === 0);
  }
}

/** A disk hangs, and with it the machine's kubelet. */
export async function hangDisk(scene: FailoverScene): Promise<void> {
  const victim = scene.draw.pick(scene.hosts);
  await scene.deploy(victim, 'plain');
  scene.promises.troubled = [victim.id];
  scene.kubeletOf(victim).isHanging = true;
  victim.disk.condition.hangUntil = scene.world.now + 120_000;
  await scene.insist(scene.otherThan(victim), 'write', ({ db }) =>
    db.execute('CREATE TABLE IF NOT EXISTS hung (a)'),
  );
  await scene.expectRunning(30_000, victim);
  scene.expectRestarts(() => 1);
}

/** Only kubelet dies, in a rollout. The machine's pods are deleted, but none of them ends. */
export async function loseKubelet(scene: FailoverScene): Promise<void> {
  const { server } = scene.plane;
  const { one, other } = scene.cast;
  await scene.deploy(one, 'plain', 'plain');
  scene.promises.troubled = [one.id, other.id];
  await scene.kubeletOf(other).terminate();
  scene.kubeletOf(other).upgrade();
  await scene.expectHealthy();
  const { targets } = must(scene.kubeletOf(one).driver, () => `${one.id} is down`);
  const countLive = (): number => targets.list().filter(({ state }) => state === 'live').length;
  scene.kubeletOf(one).isHanging = true;
  server.delete('Pod', { namespace: NAMESPACE, name: `quorlite-${one.id}` });
  await scene.expectSoon(`${one.id} gives no way`, () => !scene.plane.isLabelled(one.id));
  server.delete('Pod', { namespace: NAMESPACE, name: 'app0-0' }, { gracePeriodSeconds: 0 });
  server.delete('Pod', { namespace: NAMESPACE, name: 'app1-0' }, { gracePeriodSeconds: 30 });
  for (const [pauseMs, live] of [
    [55_000, 2],
    [30_000, 1],
    [15_000, 0],
  ] as const) {
    await scene.world.sleep(pauseMs);
    scene.expect(countLive() === live, `${countLive()} deleted pods have volumes, not ${live}`);
  }
  await scene.expectHealthy();
}

/** A node that has missed writes gets no label until it has them. */
export async function fallBehind(scene: FailoverScene): Promise<void> {
  const { leader, one } = scene.cast;
  scene.promises.troubled = [one.id];
  scene.kubeletOf(one).powerOff();
  await scene.expectSoon(`${one.id} keeps its label`, () => !scene.plane.isLabelled(one.id));
  await scene.insist(leader, 'write', ({ db }) =>
    db.execute('CREATE TABLE IF NOT EXISTS late (a)'),
  );
  scene.world.starved.add(one.id);
  one.start();
  await scene.expectProblem(scene.kubeletOf(one), 'has not caught up');
  scene.expect(!scene.plane.isLabelled(one.id), `${one.id} is behind, and has the label`);
  scene.world.starved.clear();
  await scene.expectHealthy();
}

/** Each mistake of the installation is reported until it is corrected, and harms no pod. */
export async function misconfigure(scene: FailoverScene): Promise<void> {
  const { first, plane } = scene;
  const kubelet = scene.kubeletOf(first);
  await scene.deploy(first, 'plain');
  kubelet.isRegistered = false;
  await scene.expectProblem(kubelet, 'has not registered');
  await scene.expectSoon('the label stays', () => !plane.isLabelled(first.id));
  kubelet.isRegistered = true;
  kubelet.forbidden = 'patch';
  await scene.expectProblem(kubelet, 'forbidden');
  kubelet.forbidden = null;
  plane.server.delete('Node', { name: first.id });
  await scene.expectProblem(kubelet, 'no machine named');
  scene.expect(!kubelet.isReady, 'a node without a machine is ready');
  plane.server.create('Node', { metadata: { name: first.id } });
  await scene.expectHealthy();
}

/** Nodes and their links to the API fail at random. Afterwards all pods run, and stay. */
export async function failAtRandom(scene: FailoverScene): Promise<void> {
  const { draw, world, plane } = scene;
  for (const trait of ['bystander', 'opted out', 'mixed', 'sharing', 'plain'] as const)
    await scene.deploy(draw.pick(scene.hosts), trait);
  scene.promises.troubled = 'any';
  for (const fault of drawFaults(draw, MILD_FAULTS, { count: 6, untilMs: 1 })) {
    scene.faults.inject(fault);
    plane.server.isDown = draw.percent(15);
    Object.assign(draw.pick(scene.kubelets).faults, {
      isCut: draw.percent(20),
      delayMsMax: draw.pick([3, 2000]),
      watchLagMsMax: draw.pick([3, 2000]),
      lostRequestPercent: draw.pick([0, 20]),
      lostAnswerPercent: draw.pick([0, 20]),
    });
    await world.sleep(draw.below(8000));
  }
  plane.server.isDown = false;
  for (const { faults } of scene.kubelets) Object.assign(faults, NO_API_FAULTS);
  await scene.faults.repairAll();
  await world.sleep(Math.max(0, world.faults.endedMs - world.now) + 15_000);
  await scene.expectHealthy();
  scene.promises.troubled = [];
  await scene.pause(3000);
  await scene.expectRunning(0);
}
