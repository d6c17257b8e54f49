/**
 * The rules that move pods. They only shorten an outage: tenures protect the data.
 *
 * 1. A node that can hold volumes labels its machine. Each PersistentVolume requires the label.
 * 2. When the catalog's leader finds a node absent, the others take its label, and then delete its
 *    pods. They use force, unless another driver's volume could then get two writers.
 * 3. A node deletes its own pods whose mounts are dead, or which it cannot give a mount.
 * 4. Before a node stops, it drops its label, deletes its pods, and waits until they are gone.
 *
 * A label goes before the pods, or their replacements could return to the same machine. Its loss
 * stops no running pod, because kubelet checks the label only when it mounts a volume.
 */

import { FAILOVER_ANNOTATION } from '../names.ts';
import type { KubernetesView, MachineFacts, PodFacts } from './facts.ts';

/** Whether a node can hold volumes. An obstacle makes it `unsure` at first, and then `unfit`. */
export type NodeFitness = 'fit' | 'unsure' | 'unfit';

/** All that the rules decide on. */
export interface FailoverFacts extends KubernetesView {
  /** This node's entry of `machines`. */
  readonly self: MachineFacts;
  /** While a node is `leaving`, its pods still wait for outdated machines to drop their labels. */
  readonly state: NodeFitness | 'leaving' | 'stopping';
  /** The leader's verdict, which is newer than the view. Null without a majority. */
  readonly present: readonly string[] | null;
  /** Whether some node is stopping, or the pods of one may still be looking for a machine. */
  readonly isEvacuating: boolean;
  /** The uids of pods whose predecessors have come back to a machine without the label. */
  readonly pinned: ReadonlySet<string>;
  /** With false, only rule 1 applies. */
  readonly movesPods: boolean;
}

/** Why a pod should leave its machine. */
export type MoveCause = 'absent' | 'dead mount' | 'unfit' | 'stopping';

/** A deletion. With 0 seconds it does not wait for kubelet. Null gives the pod its own time. */
interface PodMove {
  readonly cause: MoveCause;
  readonly graceSeconds: 0 | 1 | null;
}

/** What is due. The steps of one result are independent, and each can be repeated. */
export type FailoverStep =
  | { readonly kind: 'label' | 'unlabel'; readonly machine: string }
  | ({ readonly kind: 'delete'; readonly pod: PodFacts } & PodMove)
  | {
      readonly kind: 'spare';
      readonly pod: PodFacts;
      readonly cause: MoveCause;
      readonly reason: string;
    }
  /** The pod is deleted, but stays until its machine returns, for the sake of `volume`. */
  | { readonly kind: 'withhold force'; readonly pod: PodFacts; readonly volume: string }
  | { readonly kind: 'stop' };

const IMMOVABLE = 'the pod of a DaemonSet cannot move';

/** Returns what this node must do now. */
export function failoverSteps(facts: FailoverFacts): FailoverStep[] {
  const { self, machines, movesPods } = facts;
  // With no grace left, only a finalizer keeps a pod. A finished pod is kept for its logs, unless
  // it is being deleted: it may then wait for a dead kubelet, and its successor for it.
  const pods = facts.pods.filter(({ graceSeconds, isFinished }) =>
    graceSeconds === null ? !isFinished : graceSeconds > 0,
  );
  const ownPods = pods.filter(({ machine }) => machine === self.name);
  const steps: FailoverStep[] = [];
  if (wantsLabel(facts, ownPods) !== self.isLabelled)
    steps.push({ kind: self.isLabelled ? 'unlabel' : 'label', machine: self.name });
  if (mayStop(facts, ownPods)) steps.push({ kind: 'stop' });
  if (!movesPods) return steps;
  const labelled = machines.filter(({ isLabelled }) => isLabelled).map(({ name }) => name);
  for (const machine of labelled)
    if (isAbsent(facts, machine)) steps.push({ kind: 'unlabel', machine });
  for (const pod of pods)
    if (isAbsent(facts, pod.machine) && !labelled.includes(pod.machine))
      steps.push(...stepsOfAbsence(facts, pod));
  for (const pod of ownPods) {
    const move = moveOfOwn(facts, pod);
    if (move !== null) steps.push(...stepsOfMove(facts, pod, move));
  }
  return steps;
}

/** Returns the other machines to which the scheduler can send a pod, and which can mount for it. */
export function destinationsOf({
  self,
  machines,
  present,
}: Pick<FailoverFacts, 'self' | 'machines' | 'present'>): MachineFacts[] {
  return machines.filter(
    ({ name, isLabelled, isCordoned }) =>
      name !== self.name && isLabelled && !isCordoned && present?.includes(name) === true,
  );
}

function wantsLabel(facts: FailoverFacts, ownPods: readonly PodFacts[]): boolean {
  const { self, state, isEvacuating, movesPods } = facts;
  if (state === 'unsure') return self.isLabelled;
  if (state !== 'fit') return false;
  // A pod that moved to an outdated machine would have to move again in the same rollout.
  const givesWay = movesPods && isEvacuating && isOutdated(facts, self);
  const isNeeded = ownPods.some((pod) => pod.mount === 'none' && pod.graceSeconds === null);
  return !givesWay || isNeeded;
}

function isOutdated(facts: FailoverFacts, { driver: own }: MachineFacts): boolean {
  if (own === null) return false;
  return destinationsOf(facts).some(
    ({ driver }) => driver !== null && !driver.isStopping && driver.generation > own.generation,
  );
}

/** kubelet keeps a deleted pod until the driver has answered its last call. */
function mayStop(facts: FailoverFacts, ownPods: readonly PodFacts[]): boolean {
  const { self, state, movesPods } = facts;
  if ((state !== 'leaving' && state !== 'stopping') || self.isLabelled) return false;
  const stays = (pod: PodFacts): boolean =>
    pod.graceSeconds === null && reasonToSpare(facts, pod) !== null;
  return !movesPods || ownPods.every(stays);
}

function isAbsent({ self, present }: FailoverFacts, machine: string): boolean {
  return present !== null && machine !== self.name && !present.includes(machine);
}

function stepsOfAbsence(facts: FailoverFacts, pod: PodFacts): FailoverStep[] {
  const cause = 'absent';
  const reason = reasonToSpare(facts, pod) ?? (pod.controller === 'DaemonSet' ? IMMOVABLE : null);
  if (reason !== null) return [{ kind: 'spare', pod, cause, reason }];
  const volume = pod.exclusiveVolume;
  if (volume === null) return [{ kind: 'delete', pod, cause, graceSeconds: 0 }];
  if (pod.graceSeconds === null) return [{ kind: 'delete', pod, cause, graceSeconds: null }];
  return [{ kind: 'withhold force', pod, volume }];
}

function moveOfOwn(facts: FailoverFacts, pod: PodFacts): PodMove | null {
  const { self, state } = facts;
  if (state === 'unsure' || (state !== 'fit' && self.isLabelled)) return null;
  const allowsForce = pod.controller !== 'DaemonSet' && pod.exclusiveVolume === null;
  // A hanging disk stops kubelet too, so the pods of an unfit node must not wait for kubelet.
  if (state === 'unfit' && pod.mount !== 'live' && destinationsOf(facts).length > 0)
    return { cause: 'unfit', graceSeconds: allowsForce ? 0 : null };
  // kubelet restarts a killed container on the dead mount, where it has nothing to save.
  if (pod.mount === 'dead')
    return { cause: 'dead mount', graceSeconds: pod.writesOtherVolume ? null : 1 };
  if (state === 'fit' || state === 'unfit') return null;
  const isEarly = state === 'leaving' && destinationsOf(facts).some((to) => isOutdated(facts, to));
  return isEarly ? null : { cause: 'stopping', graceSeconds: null };
}

function stepsOfMove(facts: FailoverFacts, pod: PodFacts, move: PodMove): FailoverStep[] {
  const { cause, graceSeconds } = move;
  if (pod.graceSeconds !== null && pod.graceSeconds <= (graceSeconds ?? Infinity)) return [];
  const reason = reasonToSpare(facts, pod);
  if (reason !== null) return [{ kind: 'spare', pod, cause, reason }];
  return [{ kind: 'delete', pod, ...move }];
}

function reasonToSpare({ pinned }: FailoverFacts, pod: PodFacts): string | null {
  if (pod.optsOut) return `it has the annotation ${FAILOVER_ANNOTATION}`;
  if (pod.controller === null) return 'no controller would replace it';
  if (pod.controller === 'Node') return 'it is a static pod';
  if (!pinned.has(pod.key.uid)) return null;
  return 'its replacements return here. Remove its nodeName, or give its volume the nodeAffinity';
}
