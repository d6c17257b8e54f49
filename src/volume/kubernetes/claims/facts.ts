/** Sorts Kubernetes' objects and the cluster's volumes by the claim that they belong to. */

import type { DroppedVolume, SeenVolume, VolumeInventory } from '../../service/manage/listing.ts';
import {
  keyText,
  type ObjectKey,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type StorageClass,
} from '../api/objects.ts';
import { DRIVER } from '../names.ts';
import { claimKeyOf, handleOf } from './persistent-volume.ts';

/** All that the controller knows. */
export interface StorageState extends VolumeInventory {
  readonly claims: readonly PersistentVolumeClaim[];
  /** Only those of this driver. */
  readonly persistentVolumes: readonly PersistentVolume[];
  readonly classes: readonly StorageClass[];
  /** The latest drop comes first. */
  readonly dropped: readonly DroppedVolume[];
}

/** A volume and its PersistentVolume. One of them can be missing. */
export interface VolumePair {
  readonly name: string;
  readonly volume: SeenVolume | null;
  readonly persistent: PersistentVolume | null;
  /** Further PersistentVolumes that name the volume. */
  readonly duplicates: readonly PersistentVolume[];
  /** The latest drop of a missing volume, while that may be undone. */
  readonly dropped: DroppedVolume | null;
}

/** What belongs to one name of a claim. Earlier claims with that name may have left volumes. */
export interface ClaimFacts {
  /** Null for the PersistentVolumes that name no claim. */
  readonly key: ObjectKey | null;
  readonly claim: PersistentVolumeClaim | null;
  readonly storageClass: StorageClass | null;
  readonly pairs: readonly VolumePair[];
  /** The PersistentVolume of the claim to clone, if that is bound. */
  readonly source: PersistentVolume | null;
  /** The dropped volumes that had the claim's name or its `volumeName`, the latest first. */
  readonly dropped: readonly DroppedVolume[];
  readonly isRestoring: boolean;
}

/** Set when no PersistentVolume fits and, with WaitForFirstConsumer, a pod has a machine. */
const PROVISIONER = 'volume.kubernetes.io/storage-provisioner';

/** Returns the facts of each claim that has or wants a volume of this driver. */
export function claimFactsIn(state: StorageState): ClaimFacts[] {
  const claims = new Map(state.claims.map((claim) => [keyText(claim.metadata), claim]));
  const groups = new Map<string | null, { key: ObjectKey | null; pairs: VolumePair[] }>();
  const undoable = undoableIn(state);
  const byClaim = Map.groupBy(undoable.values(), ({ claim }) => claim && keyText(claim));
  const byPersistent = Map.groupBy(undoable.values(), ({ claim }) => claim?.persistentVolume);
  const namedBy = ({ spec }: PersistentVolumeClaim): DroppedVolume[] =>
    spec.volumeName ? (byPersistent.get(spec.volumeName) ?? []) : [];
  for (const { metadata } of state.claims.filter((one) => asksDriver(one) || namedBy(one)[0]))
    groups.set(keyText(metadata), { key: metadata, pairs: [] });
  for (const pair of pairsIn(state, undoable)) {
    const { persistent, volume } = pair;
    const key = persistent?.spec.claimRef ? claimKeyOf(persistent) : (volume?.claim ?? null);
    const text = key && keyText(key);
    const group = groups.get(text) ?? { key, pairs: [] };
    group.pairs.push(pair);
    groups.set(text, group);
  }
  return [...groups.values()].map(({ key, pairs }) => {
    const claim = key && (claims.get(keyText(key)) ?? null);
    const sourceKey = claim && sourceKeyOf(claim);
    const original = sourceKey && claims.get(keyText(sourceKey));
    const source = original && state.persistentVolumes.find((one) => areBound(one, original));
    const className = claim?.spec.storageClassName;
    const storageClass = state.classes.find(({ metadata }) => metadata.name === className) ?? null;
    const isRestoring = !state.isComplete;
    const matches = claim && [...namedBy(claim), ...(byClaim.get(keyText(claim.metadata)) ?? [])];
    const dropped = [...new Set(matches)];
    return { key, claim, pairs, storageClass, source: source ?? null, dropped, isRestoring };
  });
}

/** Whether Kubernetes has asked this driver for the claim's volume. */
export function asksDriver({ metadata }: PersistentVolumeClaim): boolean {
  return metadata.annotations?.[PROVISIONER] === DRIVER;
}

/** Whether a claim exists, and can still get a new volume. */
export function isWaiting(claim: PersistentVolumeClaim | null): boolean {
  return claim !== null && claim.metadata.deletionTimestamp === undefined && !claim.spec.volumeName;
}

/** Whether both name each other. Any user can write a claim that names another's volume. */
export function areBound(persistent: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  return (
    persistent.spec.claimRef?.uid === claim.metadata.uid &&
    claim.spec.volumeName === persistent.metadata.name
  );
}

/** Returns the claim to clone, which is always in the clone's namespace. */
export function sourceKeyOf({ metadata, spec }: PersistentVolumeClaim): ObjectKey | null {
  const source = spec.dataSourceRef ?? spec.dataSource;
  return source === undefined ? null : { namespace: metadata.namespace, name: source.name };
}

/** Returns the latest drop of each name that no volume has now. */
function undoableIn({ dropped, volumes }: StorageState): Map<string, DroppedVolume> {
  const latest = new Map<string, DroppedVolume>();
  for (const one of dropped) if (!latest.has(one.volume)) latest.set(one.volume, one);
  for (const { volume } of volumes) latest.delete(volume);
  return latest;
}

function pairsIn(state: StorageState, undoable: ReadonlyMap<string, DroppedVolume>): VolumePair[] {
  const volumes = new Map(state.volumes.map((volume) => [volume.volume, volume]));
  const byHandle = Map.groupBy(state.persistentVolumes, handleOf);
  const claimed = state.volumes.filter(({ claim }) => claim).map(({ volume }) => volume);
  return [...new Set([...claimed, ...byHandle.keys()])].map((name) => {
    const volume = volumes.get(name) ?? null;
    const all = byHandle.get(name) ?? [];
    const stored = all.find(({ metadata }) => metadata.name === volume?.claim?.persistentVolume);
    const persistent = stored ?? all[0] ?? null;
    const duplicates = all.filter((one) => one !== persistent);
    return { name, volume, persistent, duplicates, dropped: undoable.get(name) ?? null };
  });
}
