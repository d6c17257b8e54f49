import { must } from '../../../src/base/pure/assert.ts';
import { AttachScene, SOON_MS } from '../attach/scene.ts';
import type { Machine } from '../machine.ts';
import { ControlPlane, failsOver, type Workload } from './control-plane.ts';
import { Kubelet, STEP_MS } from './kubelet.ts';
import { FailoverModel } from './model.ts';

/** The steps of the stories about pods. A witness runs outside Kubernetes. */
export class FailoverScene extends AttachScene {
  readonly plane: ControlPlane = new ControlPlane(this.world);
  readonly promises: FailoverModel = new FailoverModel(this.world, this.plane);
  readonly #kubelets = new Map<Machine, Kubelet>();

  get kubelets(): Kubelet[] {
    return this.hosts.flatMap((machine) => this.#kubelets.get(machine) ?? []);
  }

  kubeletOf(machine: Machine): Kubelet {
    return must(this.#kubelets.get(machine), () => `${machine.id} has no kubelet`);
  }

  /** Starts Kubernetes, and the driver on each machine with data. */
  async install(): Promise<void> {
    const { world, plane, promises: model } = this;
    for (const machine of this.hosts)
      this.#kubelets.set(machine, new Kubelet(machine, { world, plane, model }));
    void this.#runControlPlane();
    await this.expectHealthy();
  }

  /** Starts a workload on `home` for each trait. Their kinds alternate. */
  async deploy(home: Machine, ...traits: readonly Workload['trait'][]): Promise<void> {
    for (const trait of traits) {
      const { length } = this.plane.workloads;
      const name = `app${length}`;
      const kind = length % 2 === 0 ? 'StatefulSet' : 'ReplicaSet';
      if (trait !== 'bystander') await this.create(name);
      this.plane.add({ name, kind, trait, home: home.id });
    }
    await this.expectRunning(SOON_MS);
  }

  /** Returns the machine on which a workload's pod has its volume. */
  machineOf(workload: Workload): Machine | undefined {
    const pod = this.plane.podsOf(workload).find(({ metadata }) => !metadata.deletionTimestamp);
    if (pod === undefined) return undefined;
    const { uid } = pod.metadata;
    return this.kubelets.find(({ driver }) => driver?.targets.stateOf(uid) === 'live')?.machine;
  }

  /** Waits until each workload runs that can fail over, and not on `avoided`. */
  async expectRunning(withinMs: number, avoided?: Machine): Promise<void> {
    const moving = this.plane.workloads.filter(failsOver);
    const complaint = await this.world.eventually(withinMs, () => {
      const late = moving.find((one) => [undefined, avoided].includes(this.machineOf(one)));
      return late === undefined ? null : `${late.name} does not run after ${withinMs} ms`;
    });
    this.world.violate('pods', complaint);
  }

  /** Waits until all machines take pods, all workloads run, and one node serves the claims. */
  async expectHealthy(): Promise<void> {
    for (const kubelet of this.kubelets) {
      const { id } = kubelet.machine;
      const isHealthy = (): boolean =>
        kubelet.isReady && kubelet.problems === '' && this.plane.isLabelled(id);
      await this.expectSoon(`${id} is not ready`, isHealthy);
    }
    await this.expectChosen(this.kubelets);
    await this.expectRunning(SOON_MS);
  }

  expectChosen(among: readonly Kubelet[]): Promise<void> {
    return this.expectSoon(
      'not exactly one node serves the claims',
      () => among.filter(({ driver }) => driver?.failover.isChosen()).length === 1,
    );
  }

  expectProblem(kubelet: Kubelet, text: string): Promise<void> {
    const otherwise = `${kubelet.machine.id} does not report "${text}"`;
    return this.expectSoon(otherwise, () => kubelet.problems.includes(text));
  }

  /** Checks how often each workload's pod has been replaced. */
  expectRestarts(mostOf: (workload: Workload) => number): void {
    for (const workload of this.plane.workloads) {
      const restarts = this.plane.countOf(workload) - 1;
      if (restarts > mostOf(workload))
        this.world.violate('pods', `${workload.name} has restarted ${restarts} times`);
    }
  }

  async #runControlPlane(): Promise<void> {
    for (; ; await this.world.sleep(STEP_MS)) this.plane.step();
  }
}
