/**
 * What quorlite promises about pods, judged at the API server.
 *
 * - It needs only the rights in `RIGHTS`.
 * - It deletes only pods that have a controller and one of its volumes, and have not opted out.
 * - It uses no force on a pod that also has another driver's volume for one writer.
 * - It deletes pods only from a machine in trouble, and takes only such a machine's label.
 * - Before it uses force, the machine has lost its label.
 *
 * The scripts add how soon each application runs again, and how often it restarts.
 */

import type { Pod } from '../../../src/volume/kubernetes/api/objects.ts';
import type { ApiRequest } from '../../../src/volume/kubernetes/api/requests.ts';
import type { World } from '../world.ts';
import type { ControlPlane } from './control-plane.ts';

const RIGHTS: Readonly<Record<string, readonly string[]>> = {
  Pod: ['list', 'watch', 'delete'],
  Node: ['list', 'watch', 'patch'],
  PersistentVolume: ['list', 'watch'],
  Event: ['create', 'patch'],
};

/** Judges the requests of all nodes. */
export class FailoverModel {
  /** The machines that a script has harmed. Under random faults, that may be any. */
  troubled: readonly string[] | 'any' = [];
  readonly #world: World;
  readonly #plane: ControlPlane;

  constructor(world: World, plane: ControlPlane) {
    this.#world = world;
    this.#plane = plane;
  }

  /** Call it just before the request has its effect. */
  onRequest(from: string, request: ApiRequest): void {
    const complaint = this.#complaintOf(from, request);
    this.#world.violate('pods', complaint && `${from} ${complaint}`);
  }

  #complaintOf(from: string, request: ApiRequest): string | null {
    const { verb, kind } = request;
    if (RIGHTS[kind]?.includes(verb) !== true) return `has no right to ${verb} a ${kind}`;
    if (verb === 'patch' && kind === 'Node') {
      const { name } = request.key;
      return name === from || this.#isTroubled(name) ? null : `unlabels the healthy ${name}`;
    }
    if (verb !== 'delete') return null;
    const pod = this.#plane.server.get('Pod', request.key);
    const { uid, gracePeriodSeconds } = request.options as Partial<typeof request.options>;
    if (pod === null || (uid !== undefined && uid !== pod.metadata.uid)) return null;
    const text = `deletes ${pod.metadata.name} on ${pod.spec.nodeName}`;
    this.#world.note(from, `${text} with the grace ${gracePeriodSeconds}`);
    this.#world.count(`failover: grace ${gracePeriodSeconds}`);
    const fault = this.#faultOfDeletion(pod, gracePeriodSeconds === 0);
    return fault && `${text}, although ${fault}`;
  }

  #faultOfDeletion(pod: Pod, isForced: boolean): string | null {
    const { nodeName } = pod.spec;
    const trait = this.#plane.workloadOf(pod)?.trait ?? 'bystander';
    if (['bystander', 'bare', 'opted out'].includes(trait)) return `the pod is ${trait}`;
    if (isForced && trait === 'mixed') return 'its other volume has no fence';
    if (nodeName === undefined || !this.#isTroubled(nodeName)) return 'nothing is wrong with it';
    // Under random faults, a request can be late enough to meet a node that has returned.
    const isEarly = isForced && this.troubled !== 'any' && this.#plane.isLabelled(nodeName);
    return isEarly ? 'the machine has the label' : null;
  }

  #isTroubled(machine: string): boolean {
    return this.troubled === 'any' || this.troubled.includes(machine);
  }
}
