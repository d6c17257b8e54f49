import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';

import { NAMESPACE } from '../../../../src/cli/init/kubernetes/daemon-set.ts';
import { checkOneWriter, checkRecords, type ProbeWrite } from '../../containers/writers.ts';
import { awaitLeaders, isNoLeader, type ListedProblems } from '../../leaders.ts';
import { DAEMON_SET, driverReady, leaderOf } from '../harness/driver.ts';
import type { Kubernetes } from '../harness/kubernetes.ts';
import { livingBystanders, podsTouchedByDriver, startBystanders } from './bystanders.ts';
import { probeWritesTo, startProbes } from './probes.ts';
import { TRIAL_STEPS, type UndonePeriod } from './steps.ts';
import type { PodWorkload } from './workload.ts';

/** The actions around a fault that are checked at once, to name the step that has lost one. */
const SAMPLE = { beforeMs: 1000, actions: 20 };

/** A node must report that the API server is down, or that the node is cut off or behind. */
const EXPECTED_ERRORS = [
  /the API server at \S+ is unavailable/,
  /has no majority/,
  /"problem":"holder-lost"/,
  /on this machine: Cannot catch up/,
  /on this machine: this node has not caught up/,
];

/** These steps neither stop a node nor cut one off, so no node may report `no-leader` in them. */
const STEPS_WITH_LEADERS = new Set(['drain', 'api', 'restore']);

type Durability = 'strict' | 'fsync';

interface TimedWrite {
  readonly beganMs: number;
  readonly endedMs: number;
}

interface WorkloadPeriod extends UndonePeriod {
  readonly victim: PodWorkload;
}

/** Checks the promises after each fault. Call `prepare`, then `step` for each, then `finish`. */
export class KubernetesTrial {
  readonly #kube: Kubernetes;
  readonly #workloads: readonly PodWorkload[];
  readonly #durability: Durability;
  readonly #undone: WorkloadPeriod[] = [];
  /** With `fsync`, the times after the last sync of a mount that has ended without notice. */
  readonly #unsynced: WorkloadPeriod[] = [];
  /** The lines of the logs up to this time have been judged. */
  #judgedAt = new Date().toISOString();
  /** Collected after each step, because kubelet deletes the log of a replaced pod. */
  readonly #errors = new Set<string>();
  #bystanders: readonly string[] = [];

  constructor(kube: Kubernetes, workloads: readonly PodWorkload[], durability: Durability) {
    this.#kube = kube;
    this.#durability = durability;
    this.#workloads = workloads;
  }

  async prepare(): Promise<void> {
    await startBystanders(this.#kube);
    this.#bystanders = await livingBystanders(this.#kube);
    for (const workload of this.#workloads) await workload.inVolume('touch writers');
    await startProbes(this.#kube);
    await this.#check(0);
    this.#collectErrors({ mayLackLeader: false });
  }

  async step(name: string, victim: PodWorkload): Promise<void> {
    try {
      await this.#step(name, victim);
    } catch (error) {
      // The test runner prints the reason only after the last step.
      this.#note(`  failed: ${String(error)}`);
      throw error;
    }
  }

  /** Stops the clients, and checks all that was ever acknowledged, and the files. */
  async finish(): Promise<void> {
    for (const workload of this.#workloads) workload[Symbol.dispose]();
    for (const workload of this.#workloads) {
      const actions = this.#promised(workload, workload.load.acknowledged);
      assert.deepEqual(await workload.load.missing(actions), []);
      await this.#noteUnpromised(workload);
      await workload.checkIntegrity();
      const writes = await probeWritesTo(this.#kube, workload);
      const mounts = new Set(writes.map(({ writer }) => writer)).size;
      const probes = `${writes.length} writes of probes to ${mounts} mounts`;
      this.#note(`${workload.name} has all ${actions.length} actions, after ${probes}`);
    }
    const deletions = podsTouchedByDriver(this.#kube).length;
    this.#note(`${this.#bystanders.length} bystanders outlived ${deletions} deletions by quorlite`);
    assert.deepEqual([...this.#errors], []);
  }

  async #step(name: string, victim: PodWorkload): Promise<void> {
    const kube = this.#kube;
    const workloads = this.#workloads;
    const { place, inflict, isSudden } = TRIAL_STEPS[name];
    if (place !== undefined) await victim.moveTo(await place(kube));
    const machine = await victim.machine();
    const places = await Promise.all(workloads.map((workload) => workload.machine()));
    const starts = await Promise.all(workloads.map((workload) => workload.starts()));
    this.#note(`${name}: ${victim.name} on ${machine}, while ${await leaderOf(kube)} leads`);
    const beganMs = Date.now();
    const undo = (period: UndonePeriod): void => void this.#undone.push({ ...period, victim });
    await inflict({ kube, workloads, victim, machine, undo });
    await startProbes(kube);
    if (isSudden && this.#durability === 'fsync') await this.#noteUnsynced(beganMs);
    await this.#check(beganMs);
    this.#collectErrors({ mayLackLeader: !STEPS_WITH_LEADERS.has(name) });
    for (const [at, workload] of workloads.entries()) {
      const move = `${places[at]} to ${await workload.machine()}`;
      const restarts = (await workload.starts()) - starts[at];
      const seconds = (workload.load.outageMsSince(beganMs) / 1000).toFixed(1);
      this.#note(`  ${workload.name}: ${move}, restarts ${restarts}, longest pause ${seconds} s`);
    }
  }

  async #check(sinceMs: number): Promise<void> {
    const kube = this.#kube;
    await driverReady(kube);
    await awaitLeaders(() => this.#status());
    for (const workload of this.#workloads) {
      const { load } = workload;
      await load.progress();
      const near = load.since(sinceMs - SAMPLE.beforeMs).slice(0, SAMPLE.actions);
      assert.deepEqual(await load.missing(this.#promised(workload, near)), []);
      const writes = await probeWritesTo(kube, workload);
      checkOneWriter(writes);
      checkRecords(outside(this.#undone, workload, writes), await workload.inVolume('cat writers'));
    }
    const isOther = (pod: string): boolean =>
      !this.#workloads.some(({ name }) => pod.startsWith(`${name}-`));
    assert.deepEqual(podsTouchedByDriver(kube).filter(isOther), []);
    assert.deepEqual(await livingBystanders(kube), this.#bystanders);
  }

  async #status(): Promise<ListedProblems> {
    const command = ['sh', '-c', 'quorlite status --json || true'];
    const text = await this.#kube.kubectl('exec', ...DAEMON_SET, '--', ...command);
    return JSON.parse(text) as ListedProblems;
  }

  #collectErrors({ mayLackLeader }: { readonly mayLackLeader: boolean }): void {
    const since = this.#judgedAt;
    this.#judgedAt = new Date().toISOString();
    for (const line of this.#driverErrors(since))
      if (!mayLackLeader || !isNoLeader(line)) this.#errors.add(line);
  }

  /** A probe's sync keeps all earlier changes. Only those after a mount's last one may be lost. */
  async #noteUnsynced(sinceMs: number): Promise<void> {
    for (const victim of this.#workloads) {
      const writes = await probeWritesTo(this.#kube, victim);
      const gaps = gapsBetweenMounts(writes).filter(({ toMs }) => toMs > sinceMs);
      this.#unsynced.push(...gaps.map((gap) => ({ ...gap, victim })));
    }
  }

  async #noteUnpromised(workload: PodWorkload): Promise<void> {
    const lasting = outside(this.#undone, workload, workload.load.acknowledged);
    const promised = new Set(this.#promised(workload, lasting));
    const unsynced = lasting.filter((action) => !promised.has(action));
    if (unsynced.length === 0) return;
    const lost = await workload.load.missing(unsynced);
    this.#note(`${workload.name} lacks ${lost.length} of ${unsynced.length} unsynced actions`);
  }

  #promised<T extends TimedWrite>(workload: PodWorkload, actions: readonly T[]): T[] {
    return outside([...this.#undone, ...this.#unsynced], workload, actions);
  }

  /** containerd begins each line with its time. */
  #driverErrors(since: string): string[] {
    return fs
      .globSync(join(this.#kube.folder, `logs/*/pods/${NAMESPACE}_*/*/*.log`))
      .flatMap((file) => fs.readFileSync(file, 'utf8').split('\n'))
      .filter((line) => line > since && /"level":"error"|This is a bug/.test(line))
      .filter((line) => !EXPECTED_ERRORS.some((expected) => expected.test(line)));
  }

  #note(line: string): void {
    const file = join(this.#kube.folder, 'logs/trial.log');
    fs.appendFileSync(file, `${new Date().toISOString()} ${line}\n`);
    process.stdout.write(`${line}\n`);
  }
}

/** Leaves out the writes that overlap one of the workload's periods. */
function outside<T extends TimedWrite>(
  periods: readonly WorkloadPeriod[],
  workload: PodWorkload,
  writes: readonly T[],
): T[] {
  const own = periods.filter(({ victim }) => victim === workload);
  return writes.filter(({ beganMs, endedMs }) =>
    own.every(({ fromMs, toMs }) => endedMs < fromMs || beganMs > toMs),
  );
}

/** Returns the times from each mount's last synced record to the first one of the next mount. */
function gapsBetweenMounts(writes: readonly ProbeWrite[]): UndonePeriod[] {
  const inOrder = writes.toSorted((one, other) => one.beganMs - other.beganMs);
  return inOrder.slice(1).flatMap((next, at) => {
    const last = inOrder[at];
    return last.writer === next.writer ? [] : [{ fromMs: last.beganMs, toMs: next.beganMs }];
  });
}
