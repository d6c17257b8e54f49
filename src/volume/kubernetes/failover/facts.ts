/** The facts on which the rules of failover decide, and how Kubernetes' objects give them. */

import {
  keyText,
  type KubeNode,
  type NamespacedMeta,
  type PersistentVolume,
  type Pod,
  type PodVolume,
} from '../api/objects.ts';
import { handleOf, isOfDriver } from '../claims/persistent-volume.ts';
import type { PodTarget } from '../csi/pod-targets.ts';
import { FAILOVER_ANNOTATION, GENERATION_LABEL, READY_LABEL } from '../names.ts';
import { type OtherVolumeUse, useOf, useOfPersistent } from './other-volumes.ts';

/** A machine of Kubernetes. Its name is the id of its node. */
export interface MachineFacts {
  readonly name: string;
  readonly isLabelled: boolean;
  readonly isCordoned: boolean;
  /** quorlite's own pod on the machine, if it is known. A rollout raises the generation. */
  readonly driver: { readonly generation: number; readonly isStopping: boolean } | null;
}

/** A pod that has a machine and a volume of quorlite. */
export interface PodFacts {
  readonly key: Pick<NamespacedMeta, 'namespace' | 'name' | 'uid'>;
  readonly machine: string;
  /** The kind of its controller. A static pod has `Node`. */
  readonly controller: string | null;
  /** Equal for a pod and its replacements. */
  readonly lineage: string;
  readonly optsOut: boolean;
  /** Whether it can write a volume of another driver that outlasts its machine. */
  readonly writesOtherVolume: boolean;
  /** The name of such a volume that must not get a second writer, unless the pod allows force. */
  readonly exclusiveVolume: string | null;
  readonly isFinished: boolean;
  /** The grace period of its deletion. Null unless it is being deleted. */
  readonly graceSeconds: number | null;
  /** The worst state of its targets on this machine. */
  readonly mount: PodTarget['state'] | 'none';
}

/** What a node sees of Kubernetes. */
export interface KubernetesView {
  readonly machines: readonly MachineFacts[];
  readonly pods: readonly PodFacts[];
}

/** The objects from which a view is made. */
export interface ViewSources {
  readonly nodes: readonly KubeNode[];
  readonly pods: readonly Pod[];
  readonly volumes: readonly PersistentVolume[];
  readonly targets: readonly PodTarget[];
  /** The pod in which this node runs. */
  readonly podUid: string | null;
}

const WORST_FIRST = ['dead', 'waiting', 'live'] as const;

/** Reduces the objects to facts. Pods without a volume of quorlite are left out. */
export function viewOf(sources: ViewSources): KubernetesView {
  const bound = new Map(sources.volumes.flatMap(boundClaimOf));
  const targets = Map.groupBy(sources.targets, ({ podUid }) => podUid);
  const drivers = driversOf(sources);
  return {
    machines: sources.nodes.map(({ metadata, spec }) => ({
      name: metadata.name,
      isLabelled: metadata.labels?.[READY_LABEL] === 'true',
      isCordoned: spec?.unschedulable === true,
      driver: drivers.get(metadata.name) ?? null,
    })),
    pods: sources.pods.flatMap((pod) => factsOf(pod, bound, targets.get(pod.metadata.uid) ?? [])),
  };
}

/** Returns quorlite's volumes for which no pod runs, waits for a machine, or has yet to end. */
export function podlessVolumesOf(sources: Pick<ViewSources, 'pods' | 'volumes'>): string[] {
  const wanted = new Set(
    sources.pods
      .filter((pod) => !hasFinished(pod))
      .flatMap((pod) => pod.spec.volumes?.map((volume) => claimOf(pod, volume)) ?? []),
  );
  return sources.volumes
    .filter((one) => isOfDriver(one) && !boundClaimOf(one).some(([claim]) => wanted.has(claim)))
    .map(handleOf);
}

/** Whether `viewOf` may need a pod. */
export function isRelevant(pod: Pod): boolean {
  const hasClaim = pod.spec.volumes?.some((volume) => claimOf(pod, volume) !== null) === true;
  return hasClaim || controllerOf(pod)?.kind === 'DaemonSet';
}

/** Whether `viewOf` may need a PersistentVolume. */
export function isRelevantVolume(persistent: PersistentVolume): boolean {
  return isOfDriver(persistent) || useOfPersistent(persistent) !== 'exclusive';
}

/** A volume that is released or reserved names a claim too, which may now have another volume. */
function boundClaimOf(persistent: PersistentVolume): [string, PersistentVolume][] {
  const { claimRef } = persistent.spec;
  const isBound = claimRef !== undefined && persistent.status?.phase === 'Bound';
  return isBound ? [[keyText(claimRef), persistent]] : [];
}

function driversOf({ pods, podUid }: ViewSources): Map<string, MachineFacts['driver']> {
  const drivers = new Map<string, MachineFacts['driver']>();
  const own = pods.find(({ metadata }) => metadata.uid === podUid);
  const daemonSet = own && controllerOf(own);
  if (own === undefined || daemonSet === undefined) return drivers;
  for (const { metadata, spec } of pods.filter((pod) => controllerOf(pod)?.uid === daemonSet.uid)) {
    const generation = Number(metadata.labels?.[GENERATION_LABEL]);
    const isStopping = metadata.deletionTimestamp !== undefined;
    const isSibling = metadata.namespace === own.metadata.namespace;
    if (isSibling && spec.nodeName !== undefined && Number.isInteger(generation))
      drivers.set(spec.nodeName, { generation, isStopping });
  }
  return drivers;
}

function factsOf(
  pod: Pod,
  bound: ReadonlyMap<string | null, PersistentVolume>,
  targets: readonly PodTarget[],
): PodFacts[] {
  const { namespace, name, uid, annotations, deletionGracePeriodSeconds } = pod.metadata;
  const { nodeName: machine, volumes = [] } = pod.spec;
  const useIn = (volume: PodVolume): OtherVolumeUse | 'own' => {
    const persistent = bound.get(claimOf(pod, volume));
    return persistent && isOfDriver(persistent) ? 'own' : useOf(pod, volume, persistent);
  };
  const { own, shared, exclusive } = Object.groupBy(volumes, useIn);
  if (machine === undefined || (targets.length === 0 && own === undefined)) return [];
  const wish = annotations?.[FAILOVER_ANNOTATION] ?? 'true';
  const controller = controllerOf(pod);
  const claimNames = volumes.flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []);
  const facts: PodFacts = {
    key: { namespace, name, uid },
    machine,
    controller: controller?.kind ?? null,
    lineage: [controller?.uid, ...claimNames].join('/'),
    optsOut: wish !== 'true' && wish !== 'force',
    writesOtherVolume: shared !== undefined || exclusive !== undefined,
    exclusiveVolume: wish === 'force' ? null : (exclusive?.[0]?.name ?? null),
    isFinished: hasFinished(pod),
    graceSeconds: deletionGracePeriodSeconds ?? null,
    mount: WORST_FIRST.find((state) => targets.some((one) => one.state === state)) ?? 'none',
  };
  return [facts];
}

function hasFinished({ status }: Pod): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

function claimOf({ metadata }: Pod, volume: PodVolume): string | null {
  const generated = 'ephemeral' in volume ? `${metadata.name}-${volume.name}` : null;
  const name = volume.persistentVolumeClaim?.claimName ?? generated;
  return name === null ? null : keyText({ namespace: metadata.namespace, name });
}

function controllerOf({ metadata }: Pod): { kind: string; uid: string } | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}
