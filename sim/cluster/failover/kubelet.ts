import { must } from '../../../src/base/pure/assert.ts';
import { driverProblemsIn } from '../../../src/base/pure/problems/views.ts';
import type { Scope } from '../../../src/base/system/scope.ts';
import type { AssembledNode } from '../../../src/node/assemble.ts';
import type { Pod } from '../../../src/volume/kubernetes/api/objects.ts';
import { KubernetesError } from '../../../src/volume/kubernetes/api/port.ts';
import { type Failover, startFailover } from '../../../src/volume/kubernetes/failover/failover.ts';
import { GENERATION_LABEL } from '../../../src/volume/kubernetes/names.ts';
import { type ApiFaults, ApiLink, NO_API_FAULTS } from '../../kubernetes/api-link.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';
import { type ControlPlane, NAMESPACE } from './control-plane.ts';
import type { FailoverModel } from './model.ts';
import { SimulatedTargets } from './targets.ts';

interface KubeletParts {
  readonly world: World;
  readonly plane: ControlPlane;
  readonly model: FailoverModel;
}

interface DriverProcess {
  readonly node: AssembledNode;
  readonly targets: SimulatedTargets;
  readonly failover: Failover;
}

/** The pause between the steps of a kubelet or of the control plane. */
export const STEP_MS = 200;

/** The chance of a deleted pod to end in one step. */
const ENDING_PERCENT = 20;

/** A machine's kubelet. It can start and end the pods of quorlite only while the node answers. */
export class Kubelet {
  readonly machine: Machine;
  readonly faults: ApiFaults = { ...NO_API_FAULTS };
  isRegistered = true;
  isHanging = false;
  /** A verb for which the node lacks the right. */
  forbidden: string | null = null;
  readonly #parts: KubeletParts;
  #ownPod: Pod;
  #process: DriverProcess | null = null;

  constructor(machine: Machine, parts: KubeletParts) {
    this.machine = machine;
    this.#parts = parts;
    parts.plane.server.create('Node', { metadata: { name: machine.id } });
    this.#ownPod = this.#createOwnPod(1);
    void this.#supervise();
  }

  /** Null while the node is down. */
  get driver(): DriverProcess | null {
    return this.#process?.node === this.machine.running?.node ? this.#process : null;
  }

  get isReady(): boolean {
    return this.driver?.node.application.kubernetes.unready === null;
  }

  /** What the node reports. */
  get problems(): string {
    const problems = this.driver === null ? [] : driverProblemsIn(this.driver.node.problems);
    return problems.map(({ reason }) => reason).join('; ');
  }

  /** Deletes quorlite's pod, and waits until the node has stopped. */
  async terminate(): Promise<void> {
    const { failover } = must(this.driver, () => `${this.machine.id} is down`);
    this.#parts.plane.server.delete('Pod', this.#ownPod.metadata);
    await this.machine.ask(() => failover.evacuate());
    await this.machine.stop();
    this.#parts.plane.server.delete('Pod', this.#ownPod.metadata, { gracePeriodSeconds: 0 });
  }

  /** Starts quorlite's next pod after `terminate`. */
  upgrade(): void {
    this.#ownPod = this.#createOwnPod(2);
    this.machine.start();
  }

  /** Cuts the power, which also removes the mounts. */
  powerOff(): void {
    this.machine.crash('power');
    this.#process = null;
  }

  #createOwnPod(generation: number): Pod {
    return this.#parts.plane.server.create('Pod', {
      metadata: {
        namespace: NAMESPACE,
        name: `quorlite-${this.machine.id}`,
        labels: { [GENERATION_LABEL]: String(generation) },
        ownerReferences: [{ kind: 'DaemonSet', name: 'quorlite', uid: 'set', controller: true }],
      },
      spec: { nodeName: this.machine.id },
    });
  }

  async #supervise(): Promise<void> {
    for (; ; await this.#parts.world.sleep(STEP_MS)) {
      if (this.driver !== null) continue;
      const outcome = await this.machine.ask(async ({ node }) => {
        const { parts } = await node.application.whenEntered();
        this.#startDriver(node, parts.scope.child());
      });
      if (outcome.kind === 'error') throw outcome.error;
    }
  }

  #startDriver(node: AssembledNode, scope: Scope): void {
    const { world, plane, model } = this.#parts;
    const draw = world.drawFor(`kubelet ${node.id} ${world.now}`);
    const link = new ApiLink({ server: plane.server, scope, nodeName: node.id, draw });
    link.faults = this.faults;
    link.onRequest = (request): void => {
      if (request.verb === this.forbidden)
        throw new KubernetesError('forbidden', 'it is forbidden');
      model.onRequest(node.id, request);
    };
    const targets = new SimulatedTargets(node, scope, this.#process?.targets.list() ?? []);
    const failover = startFailover({
      application: node.application,
      databases: node.databases,
      api: link.api,
      targets,
      scope,
      podUid: this.#ownPod.metadata.uid,
      isRegistered: () => this.isRegistered,
      movesPods: true,
    });
    this.#process = { node, targets, failover };
    scope.every(STEP_MS, () => this.#step(targets, draw.percent(ENDING_PERCENT)));
  }

  /** Like the real kubelet, it never withdraws a call, and does not notice a dead mount. */
  #step(targets: SimulatedTargets, endsPods: boolean): void {
    const { plane } = this.#parts;
    const { id } = this.machine;
    if (plane.server.isDown || this.faults.isCut || this.isHanging || !this.isRegistered) return;
    const pods = plane.server.list('Pod').filter(({ spec }) => spec.nodeName === id);
    const wanted = pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    for (const pod of pods) {
      const { metadata } = pod;
      const workload = plane.workloadOf(pod);
      if (workload === undefined || workload.trait === 'bystander') continue;
      if (targets.stateOf(metadata.uid) !== undefined) continue;
      if (!wanted.includes(pod)) plane.server.delete('Pod', metadata, { gracePeriodSeconds: 0 });
      else if (plane.isLabelled(id)) void targets.publish(metadata.uid, workload.name);
    }
    for (const { podUid, state } of endsPods ? targets.list() : [])
      if (state !== 'waiting' && !wanted.some(({ metadata }) => metadata.uid === podUid))
        targets.unpublish(podUid);
  }
}
