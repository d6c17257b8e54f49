/** What keeps failover from working, in the words of the reports. */

import type { KubernetesProblem } from '../../../base/pure/application-report.ts';
import type { Clock } from '../../../base/pure/clock.ts';

/** kubelet has not accepted the driver. */
export const UNREGISTERED: KubernetesProblem = {
  reason: 'kubelet has not registered the driver, so no pod gets a volume on this machine',
  remedy: "Check that kubelet runs, and that --kubelet-dir is kubelet's --root-dir",
};

/** Returns the problem of a node that cannot hold volumes now. */
export function unfitNode(cause: string): KubernetesProblem {
  return {
    reason: `no pod gets a volume on this machine: ${cause}`,
    remedy: 'If the node is still copying data, wait. Otherwise check its disk and its network',
  };
}

/** Returns the problem of a request or a watch that has failed. */
export function failingApi(cause: string): KubernetesProblem {
  return {
    reason: `this node cannot move pods: ${cause}`,
    remedy: "Check Kubernetes' API server. If a right is missing, apply quorlite's manifest again",
  };
}

/** Returns the problem of a node that finds no machine to label. */
export function unknownMachine(id: string): KubernetesProblem {
  return {
    reason: `Kubernetes has no machine named ${id}, so this node gets no pods and moves none`,
    remedy: 'The id of a node must be the name of its machine in "kubectl get nodes"',
  };
}

/** Tells a problem that lasts from one that passes, as during a start or an election. */
export class ProblemTimer {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  #since: number | null = null;

  constructor(clock: Clock, patienceMs: number) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  /** Notes the present problem. Returns it if there has been one for the whole time. */
  lasting(problem: KubernetesProblem | null): KubernetesProblem | null {
    const now = this.#clock.now();
    this.#since = problem === null ? null : (this.#since ?? now);
    return this.#since !== null && now - this.#since >= this.#patienceMs ? problem : null;
  }
}
