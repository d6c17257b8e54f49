/** The faults of the trial. Each resolves when the applications serve again. */

import assert from 'node:assert/strict';

import { DAEMON_SET, driverPodOn, leaderOf, quorlite } from '../harness/driver.ts';
import { eventually, type Kubernetes } from '../harness/kubernetes.ts';
import type { PodWorkload } from './workload.ts';

/** Longer than the 50 s after which Kubernetes gives up on a silent machine. */
const API_OUTAGE_MS = 60_000;

/** Gitea's answer if a slow upload overlaps the client's next one. */
const GITEA_CONFLICT = 'the issue is already changed';

/** What a step acts on. */
export interface TrialScene {
  readonly kube: Kubernetes;
  readonly workloads: readonly PodWorkload[];
  readonly victim: PodWorkload;
  /** The machine of the victim's pod. */
  readonly machine: string;
  /** Declares that the victim's writes in this period need not remain. */
  readonly undo: (period: UndonePeriod) => void;
}

/** From the moment to which a restore returns, to the end of that restore. */
export interface UndonePeriod {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A fault, and the machine to which the victim must move before it. */
export interface TrialStep {
  readonly inflict: (scene: TrialScene) => Promise<void>;
  readonly place?: (kube: Kubernetes) => Promise<string>;
  /** Whether a mount ends without notice, which may lose what the durability has not awaited. */
  readonly isSudden?: true;
}

/** The steps by their names in `STEPS`. */
export const TRIAL_STEPS: Readonly<Record<string, TrialStep>> = {
  crash: { inflict: crash, isSudden: true },
  'crash-leader': { inflict: crash, place: leaderOf, isSudden: true },
  cut: { inflict: cut, isSudden: true },
  'cut-leader': { inflict: cut, place: leaderOf, isSudden: true },
  drain: { inflict: drain },
  kill: { inflict: killDriver, isSudden: true },
  rollout: { inflict: rollOut },
  api: { inflict: stopApi },
  'crash-without-api': { inflict: crashWithoutApi, isSudden: true },
  reboot: { inflict: reboot, isSudden: true },
  restore: { inflict: restore },
};

async function crash(scene: TrialScene): Promise<void> {
  const { kube, machine } = scene;
  try {
    await replacingPods(scene, () => kube.control('crash', machine));
  } finally {
    await kube.control('boot', machine);
  }
}

async function cut(scene: TrialScene): Promise<void> {
  const { kube, machine } = scene;
  try {
    await replacingPods(scene, () => kube.control('cut', machine));
  } finally {
    await kube.control('heal', machine);
  }
}

/** The selector keeps kubectl from deleting the bystanders. */
async function drain(scene: TrialScene): Promise<void> {
  const { kube, machine, workloads } = scene;
  const selector = `app in (${workloads.map(({ name }) => name).join()})`;
  try {
    await replacingPods(scene, () => kube.kubectl('drain', machine, '--pod-selector', selector));
  } finally {
    await kube.kubectl('uncordon', machine);
  }
}

/** Kills the container's whole cgroup, as the kernel does when memory runs out. */
async function killDriver(scene: TrialScene): Promise<void> {
  const { kube, machine } = scene;
  const { status } = await driverPodOn(kube, machine);
  const id = status.containerStatuses?.[0].containerID.replace('containerd://', '');
  const command = `ctr --namespace k8s.io task kill --all --signal KILL ${id}`;
  await replacingPods(scene, () => kube.on(machine, command));
}

async function rollOut({ kube, workloads }: TrialScene): Promise<void> {
  const before = await Promise.all(workloads.map((workload) => workload.starts()));
  await kube.kubectl('rollout', 'restart', ...DAEMON_SET);
  await kube.rolledOut(...DAEMON_SET);
  for (const [at, workload] of workloads.entries()) {
    await workload.load.progress();
    const restarts = (await workload.starts()) - before[at];
    // A pod of the first machine finds no upgraded one, and so must move twice.
    assert.ok(restarts <= 2, `${workload.name} has restarted ${restarts} times`);
  }
}

async function stopApi({ kube, workloads }: TrialScene): Promise<void> {
  await sparing(workloads, async () => {
    await kube.control('stop-api');
    const endMs = Date.now() + API_OUTAGE_MS;
    for (const { load } of workloads)
      await eventually('writes without the API', () => load.since(endMs).length > 0);
    await kube.control('start-api');
    await Promise.all(workloads.map(({ load }) => load.progress(50)));
  });
}

async function crashWithoutApi(scene: TrialScene): Promise<void> {
  const { kube, machine, victim } = scene;
  try {
    await replacingPods(scene, async () => {
      await kube.control('stop-api');
      await kube.control('crash', machine);
      const nowMs = Date.now();
      await eventually('failed actions', () => victim.load.failuresSince(nowMs).length >= 20);
      await kube.control('start-api');
    });
  } finally {
    await kube.control('boot', machine);
  }
}

async function reboot({ kube, workloads }: TrialScene): Promise<void> {
  await kube.control('reboot');
  await Promise.all(workloads.map(({ load }) => load.progress()));
}

async function restore({ kube, workloads, victim, undo }: TrialScene): Promise<void> {
  const { load, claim } = victim;
  const former = await victim.pod();
  const fromMs = Date.now();
  await load.progress(10);
  const mistakes = load.since(fromMs);
  const what = ['--volume', `${kube.namespace}/${claim}`, '--at', new Date(fromMs).toISOString()];
  const others = workloads.filter((workload) => workload !== victim);
  await sparing(others, async () => {
    await quorlite(kube, 'volume', 'restore', ...what);
    undo({ fromMs, toMs: Date.now() });
    await victim.pod(former);
    await load.progress();
  });
  const gone = await load.missing(mistakes);
  assert.equal(gone.length, mistakes.length);
  for (const reason of gone) assert.match(reason, /: 404 | lacks /);
}

/** Waits until each pod of the machine has a successor that serves. The other pods must stay. */
async function replacingPods(scene: TrialScene, fault: () => Promise<unknown>): Promise<void> {
  const { workloads, machine } = scene;
  const pods = await Promise.all(workloads.map((workload) => workload.pod()));
  await fault();
  for (const [at, workload] of workloads.entries()) {
    const former = pods[at];
    const isStruck = former.spec.nodeName === machine;
    if (isStruck) await workload.pod(former);
    await workload.load.progress();
    const { metadata } = await workload.pod();
    assert.ok(isStruck || metadata.uid === former.metadata.uid, `${workload.name} has moved`);
  }
}

/** Fails if an action on one of these workloads fails during the fault. */
async function sparing(
  workloads: readonly PodWorkload[],
  fault: () => Promise<void>,
): Promise<void> {
  const beganMs = Date.now();
  await fault();
  const failures = workloads.flatMap(({ load }) => load.failuresSince(beganMs));
  assert.deepEqual(
    failures.filter((failure) => !failure.includes(GITEA_CONFLICT)),
    [],
  );
}
