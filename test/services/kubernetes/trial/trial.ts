import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';

import { NAMESPACE } from '../../../../src/cli/init/kubernetes/daemon-set.ts';
import { checkOneWriter, checkRecords } from '../../containers/writers.ts';
import { driverReady, leaderOf } from '../harness/driver.ts';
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
  /"problem":"(no-leader|holder-lost)"/,
  /on this machine: Cannot catch up/,
  /on this machine: this node has not caught up/,
];

interface TimedWrite {
  readonly beganMs: number;
  readonly endedMs: number;
}

/** Checks the promises after each fault. Call `prepare`, then `step` for each, then `finish`. */
export class KubernetesTrial {
  readonly #kube: Kubernetes;
  readonly #workloads: readonly PodWorkload[];
  readonly #undone: (UndonePeriod & { readonly victim: PodWorkload })[] = [];
  readonly #beganAt = new Date().toISOString();
  /** Collected after each step, because kubelet deletes the log of a replaced pod. */
  readonly #errors = new Set<string>();
  #bystanders: readonly string[] = [];

  constructor(kube: Kubernetes, workloads: readonly PodWorkload[]) {
    this.#kube = kube;
    this.#workloads = workloads;
  }

  async prepare(): Promise<void> {
    await startBystanders(this.#kube);
    this.#bystanders = await livingBystanders(this.#kube);
    for (const workload of this.#workloads) await workload.inVolume('touch writers');
    await this.#check(0);
  }

  async step(name: string, victim: PodWorkload): Promise<void> {
    const kube = this.#kube;
    const workloads = this.#workloads;
    const { place, inflict } = TRIAL_STEPS[name];
    if (place !== undefined) await victim.moveTo(await place(kube));
    const machine = await victim.machine();
    const places = await Promise.all(workloads.map((workload) => workload.machine()));
    const starts = await Promise.all(workloads.map((workload) => workload.starts()));
    this.#note(`${name}: ${victim.name} on ${machine}, while ${await leaderOf(kube)} leads`);
    const beganMs = Date.now();
    const undo = (period: UndonePeriod): void => void this.#undone.push({ ...period, victim });
    await inflict({ kube, workloads, victim, machine, undo });
    await this.#check(beganMs);
    for (const [at, workload] of workloads.entries()) {
      const move = `${places[at]} to ${await workload.machine()}`;
      const restarts = (await workload.starts()) - starts[at];
      const seconds = (workload.load.outageMsSince(beganMs) / 1000).toFixed(1);
      this.#note(`  ${workload.name}: ${move}, restarts ${restarts}, longest pause ${seconds} s`);
    }
  }

  /** Stops the clients, and checks all that was ever acknowledged, and the files. */
  async finish(): Promise<void> {
    for (const workload of this.#workloads) workload[Symbol.dispose]();
    for (const workload of this.#workloads) {
      const actions = this.#lasting(workload, workload.load.acknowledged);
      assert.deepEqual(await workload.load.missing(actions), []);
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

  async #check(sinceMs: number): Promise<void> {
    const kube = this.#kube;
    await startProbes(kube);
    await driverReady(kube);
    for (const workload of this.#workloads) {
      const { load } = workload;
      await load.progress();
      const near = load.since(sinceMs - SAMPLE.beforeMs).slice(0, SAMPLE.actions);
      assert.deepEqual(await load.missing(this.#lasting(workload, near)), []);
      const writes = await probeWritesTo(kube, workload);
      checkOneWriter(writes);
      checkRecords(this.#lasting(workload, writes), await workload.inVolume('cat writers'));
    }
    const isOther = (pod: string): boolean =>
      !this.#workloads.some(({ name }) => pod.startsWith(`${name}-`));
    assert.deepEqual(podsTouchedByDriver(kube).filter(isOther), []);
    assert.deepEqual(await livingBystanders(kube), this.#bystanders);
    for (const line of this.#driverErrors()) this.#errors.add(line);
  }

  /** Leaves out the writes that a restore may have taken back. */
  #lasting<T extends TimedWrite>(workload: PodWorkload, writes: readonly T[]): T[] {
    const periods = this.#undone.filter(({ victim }) => victim === workload);
    return writes.filter(({ beganMs, endedMs }) =>
      periods.every(({ fromMs, toMs }) => endedMs < fromMs || beganMs > toMs),
    );
  }

  /** containerd begins each line with its time. */
  #driverErrors(): string[] {
    return fs
      .globSync(join(this.#kube.folder, `logs/*/pods/${NAMESPACE}_*/*/*.log`))
      .flatMap((file) => fs.readFileSync(file, 'utf8').split('\n'))
      .filter((line) => line > this.#beganAt && /"level":"error"|This is a bug/.test(line))
      .filter((line) => !EXPECTED_ERRORS.some((expected) => expected.test(line)));
  }

  #note(line: string): void {
    const file = join(this.#kube.folder, 'logs/trial.log');
    fs.appendFileSync(file, `${new Date().toISOString()} ${line}\n`);
    process.stdout.write(`${line}\n`);
  }
}
