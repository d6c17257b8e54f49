/**
 * Says what is due for the volumes of one claim's name.
 *
 * - A volume with a stored claim has a PersistentVolume, reserved for that namespace and name.
 *   That undoes a deletion, and brings the volumes into a new Kubernetes.
 * - A claim gets no new volume while an earlier one is coming back.
 * - A volume that may have data is dropped only for a released PersistentVolume with the policy
 *   Delete and the volume's id, and never because an object is missing or outdated.
 */

import { isDeepStrictEqual } from 'node:util';

import { assert, must } from '../../../base/pure/assert.ts';
import type { StoredClaim } from '../../../sqlite/request/database-settings.ts';
import type { SeenVolume } from '../../service/manage/listing.ts';
import type { VolumeSettings } from '../../service/manage/settings.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../api/objects.ts';
import type { NewObject, Patch } from '../api/port.ts';
import { bytesOfQuantity, quantityOfBytes } from '../api/quantity.ts';
import { DRIVER } from '../names.ts';
import type { ProvisionRequest } from '../provisioning.ts';
import { annotatedSettingsOf, CLONE_AT, withClassDefaults } from './annotations.ts';
import { areBound, asksDriver, type ClaimFacts, isWaiting, type VolumePair } from './facts.ts';
import {
  asksDeletion,
  capacityOf,
  FINALIZER,
  handleOf,
  hasIdOf,
  NODE_AFFINITY,
  persistentVolumeOf,
  PROVISIONED_BY,
  RETAINED,
  VOLUME_ID,
} from './persistent-volume.ts';
import { dueMarkOf, isOutdated } from './retention.ts';
import { firstStoredClaim, outdatedSettingsOf, volumeNameOf } from './stored-claim.ts';
import {
  problemsOfClaim,
  problemsOfClass,
  problemsOfContent,
  requestedBytesOf,
} from './unsupported.ts';

/** One change of a volume, of its PersistentVolume, or of its claim. */
export type ClaimStep =
  | {
      readonly kind: 'create volume';
      readonly claim: PersistentVolumeClaim;
      readonly request: ProvisionRequest;
    }
  | {
      readonly kind: 'change volume';
      readonly volume: SeenVolume;
      readonly settings: Partial<VolumeSettings>;
    }
  | { readonly kind: 'drop volume'; readonly volume: SeenVolume }
  | { readonly kind: 'create persistent'; readonly persistent: NewObject<'PersistentVolume'> }
  | {
      readonly kind: 'patch persistent';
      readonly persistent: PersistentVolume;
      readonly patch: Patch<'PersistentVolume'>;
    }
  | { readonly kind: 'retain persistent'; readonly persistent: PersistentVolume }
  | { readonly kind: 'delete persistent'; readonly persistent: PersistentVolume }
  | {
      readonly kind: 'report growth';
      readonly claim: PersistentVolumeClaim;
      readonly storage: string;
    };

/** The next step of a volume, and the facts from which it follows. */
export interface DueStep {
  readonly volume: string;
  readonly facts: ClaimFacts;
  readonly step: ClaimStep;
}

const NO_CLAIM = { claim: null, storageClass: null };

/** Returns the next step of each volume that has one, by the volume's name. */
export function nextSteps(facts: ClaimFacts): Map<string, ClaimStep> {
  const steps = new Map<string, ClaimStep>();
  if (facts.isRestoring) return steps;
  for (const pair of facts.pairs) {
    const step = stepOfPair(facts, pair);
    if (step !== null) steps.set(pair.name, step);
  }
  const { claim } = facts;
  if (claim !== null && needsNewVolume(facts, claim) && obstaclesOf(facts, claim).length === 0)
    steps.set(volumeNameOf(claim), creationOf(facts, claim));
  return steps;
}

/** Whether a claim waits for this driver, and no existing volume is meant for it. */
export function needsNewVolume({ pairs }: ClaimFacts, claim: PersistentVolumeClaim): boolean {
  if (!isWaiting(claim) || !asksDriver(claim)) return false;
  const { uid } = claim.metadata;
  const isOwn = ({ volume, persistent }: VolumePair): boolean =>
    persistent?.spec.claimRef?.uid === uid ||
    (volume?.claim?.uid === uid && volume.state !== 'unfinished');
  return !pairs.some((pair) => isOwn(pair) || isReserved(pair) || isReturning(pair));
}

/** Returns the reasons for which a claim cannot get a new volume. */
export function obstaclesOf(
  { storageClass, source }: ClaimFacts,
  claim: PersistentVolumeClaim,
): string[] {
  const problems = [...problemsOfClaim(claim), ...problemsOfContent(claim, source)];
  if (storageClass?.provisioner === DRIVER) return [...problems, ...problemsOfClass(storageClass)];
  return [...problems, `Set storageClassName to a StorageClass with the provisioner ${DRIVER}`];
}

/** Whether the next claim with the name will get this volume. */
export function isReserved({ persistent }: VolumePair): boolean {
  const claimRef = persistent?.spec.claimRef;
  return claimRef !== undefined && !claimRef.uid;
}

/** Whether the volume is about to be reserved. */
function isReturning({ volume, persistent }: VolumePair): boolean {
  if (volume?.claim?.state !== 'used' || volume.claim.isEphemeral) return false;
  return persistent === null || (asksDeletion(persistent) && !hasIdOf(persistent, volume));
}

/** Whether Kubernetes has begun to bind a volume with data. It chooses anew after a failure. */
function isHalfBound(
  { volume, persistent }: VolumePair,
  claim: PersistentVolumeClaim | null,
): boolean {
  if (claim === null || !isWaiting(claim) || volume?.claim?.state !== 'used') return false;
  return persistent?.spec.claimRef?.uid === claim.metadata.uid;
}

function creationOf(facts: ClaimFacts, claim: PersistentVolumeClaim): ClaimStep {
  const given = annotatedSettingsOf(claim);
  assert(given.kind === 'valid' && facts.storageClass !== null, () => 'The claim was not checked');
  const stored = firstStoredClaim(claim, facts.storageClass, given.settings);
  const at = claim.metadata.annotations?.[CLONE_AT] ?? null;
  const request = {
    volume: volumeNameOf(claim),
    bytes: stored.capacityBytes,
    source: facts.source && { volume: handleOf(facts.source), at },
    settings: { ...withClassDefaults(given.settings, facts.storageClass), claim: stored },
  };
  return { kind: 'create volume', claim, request };
}

function stepOfPair(facts: ClaimFacts, pair: VolumePair): ClaimStep | null {
  const { volume, persistent } = pair;
  if (persistent === null)
    return withoutPersistent(
      facts,
      must(volume, () => 'An empty pair'),
    );
  if (volume === null) return withoutVolume(persistent);
  // Otherwise a deleted duplicate would stay, and keep the volume from ever being dropped.
  const [letGo] = pair.duplicates.filter(isEnding).flatMap((one) => withoutFinalizer(one) ?? []);
  if (letGo !== undefined) return letGo;
  const { claim } = facts;
  if (volume.kind !== 'attached' || volume.state === 'unfinished')
    return isEnding(persistent) ? withoutFinalizer(persistent) : null;
  // A release without the volume's id drops nothing, and gives way to the stored claim.
  const isHarmless = asksDeletion(persistent) && !hasIdOf(persistent, volume);
  if (!isHarmless && isOutdated(volume, persistent, claim))
    return { kind: 'retain persistent', persistent };
  if (asksDeletion(persistent))
    return pair.duplicates.length === 0 ? reclaim(volume, persistent, claim) : null;
  if (isEnding(persistent)) return retain(volume, persistent);
  return (
    markRetention(volume, persistent) ??
    updateVolume(volume, persistent, facts) ??
    completePersistent(volume, persistent) ??
    (claim && fitClaim(persistent, claim))
  );
}

function withoutPersistent({ claim, pairs }: ClaimFacts, volume: SeenVolume): ClaimStep | null {
  const stored = storedClaimOf(volume);
  const create = (changes: { uid?: string | null; reclaimPolicy?: string }): ClaimStep => ({
    kind: 'create persistent',
    persistent: persistentVolumeOf(volume, { ...stored, ...changes }),
  });
  if (claim?.spec.volumeName === stored.persistentVolume && stored.state !== 'released')
    return volume.state === 'unfinished' ? null : create({ uid: claim.metadata.uid });
  const isAwaited = claim?.metadata.uid === stored.uid && isWaiting(claim);
  if (stored.state === 'unused') {
    if (!isAwaited) return volume.holder === null ? { kind: 'drop volume', volume } : null;
    const hasRival = pairs.some((pair) => isReserved(pair) || isReturning(pair));
    return hasRival || volume.state === 'unfinished' ? null : create({});
  }
  // The next claim with the name expects an empty volume, so this one comes back as released.
  if (stored.state === 'released' || stored.isEphemeral) return create({ reclaimPolicy: 'Retain' });
  // Kubernetes would choose between two reservations at random.
  const isAhead = (pair: VolumePair): boolean =>
    isReserved(pair) ||
    isHalfBound(pair, claim) ||
    (pair.volume !== null && isReturning(pair) && isNewer(pair.volume, volume));
  return pairs.some(isAhead) ? null : create({ uid: null });
}

function withoutVolume(persistent: PersistentVolume): ClaimStep | null {
  const { metadata, spec } = persistent;
  const isObsolete = metadata.annotations?.[PROVISIONED_BY] === DRIVER && !spec.claimRef?.uid;
  return isObsolete || asksDeletion(persistent) || isEnding(persistent) ? remove(persistent) : null;
}

function reclaim(
  volume: SeenVolume,
  persistent: PersistentVolume,
  claim: PersistentVolumeClaim | null,
): ClaimStep | null {
  if (claim !== null && claim.metadata.uid === persistent.spec.claimRef?.uid) {
    // Kubernetes also releases a PersistentVolume whose claim has taken another one.
    const hasAnother = Boolean(claim.spec.volumeName) && !areBound(persistent, claim);
    return hasAnother ? remove(persistent) : null;
  }
  if (!volume.claim || !hasIdOf(persistent, volume)) return remove(persistent);
  // Objects that were exported and applied again have new uids, which looks like a deletion.
  if (claim?.spec.volumeName === persistent.metadata.name) return null;
  // An undo brings the stored claim back as it is now.
  return updateVolume(volume, persistent, NO_CLAIM) ?? { kind: 'drop volume', volume };
}

/** An operator has deleted the PersistentVolume. The volume stays, and must not get another. */
function retain(volume: SeenVolume, persistent: PersistentVolume): ClaimStep | null {
  const letGo = withoutFinalizer(persistent);
  if (letGo === null || !volume.claim || volume.claim.state === 'unused') return letGo;
  return { kind: 'change volume', volume, settings: { claim: null } };
}

function markRetention(volume: SeenVolume, persistent: PersistentVolume): ClaimStep | null {
  const mark = dueMarkOf(volume, persistent);
  if (mark === undefined) return null;
  return patchOf(persistent, { metadata: { annotations: { [RETAINED]: mark } } });
}

function updateVolume(
  volume: SeenVolume,
  persistent: PersistentVolume,
  facts: Pick<ClaimFacts, 'claim' | 'storageClass'>,
): ClaimStep | null {
  const settings = outdatedSettingsOf(volume, persistent, facts);
  return Object.keys(settings).length === 0 ? null : { kind: 'change volume', volume, settings };
}

/** Adds what a static PersistentVolume lacks, and the new id after a restore. */
function completePersistent(volume: SeenVolume, persistent: PersistentVolume): ClaimStep | null {
  const { metadata, spec, status } = persistent;
  if (spec.nodeAffinity === undefined)
    return patchOf(persistent, { spec: { nodeAffinity: NODE_AFFINITY } });
  // A slow node may have written a pending one for a claim that has ended, and was undone since.
  if (!volume.claim || status?.phase === 'Pending') return null;
  const { finalizers = [], deletionTimestamp } = metadata;
  if (!finalizers.includes(FINALIZER) && deletionTimestamp === undefined)
    return patchOf(persistent, { metadata: { finalizers: [...finalizers, FINALIZER] } });
  if (hasIdOf(persistent, volume)) return null;
  return patchOf(persistent, { metadata: { annotations: { [VOLUME_ID]: String(volume.id) } } });
}

/** Grows the PersistentVolume with its claim, and makes a reserved one acceptable to its claim. */
function fitClaim(persistent: PersistentVolume, claim: PersistentVolumeClaim): ClaimStep | null {
  const isBound = areBound(persistent, claim);
  if (!isBound && !mayTake(claim, persistent)) return null;
  const requested = requestedBytesOf(claim) ?? 0;
  const capacity = capacityOf(persistent);
  if (requested > capacity)
    return patchOf(persistent, { spec: { capacity: { storage: quantityOfBytes(requested) } } });
  const { spec, status, metadata } = claim;
  if (isBound) {
    const reported = bytesOfQuantity(status?.capacity?.storage ?? '0') ?? Infinity;
    if (status?.phase !== 'Bound' || reported >= capacity) return null;
    return { kind: 'report growth', claim, storage: quantityOfBytes(capacity) };
  }
  const { accessModes } = spec;
  if (accessModes && !isDeepStrictEqual(accessModes, persistent.spec.accessModes))
    return patchOf(persistent, { spec: { accessModes } });
  // A claim from a backup counts as bound already, and is lost until its uid is here.
  return spec.volumeName
    ? patchOf(persistent, { spec: { claimRef: { uid: metadata.uid } } })
    : null;
}

function mayTake(claim: PersistentVolumeClaim, { metadata, spec }: PersistentVolume): boolean {
  if (spec.claimRef === undefined || spec.claimRef.uid) return false;
  if ([...problemsOfClaim(claim)].length > 0) return false;
  return claim.spec.volumeName === metadata.name || (isWaiting(claim) && asksDriver(claim));
}

/** The finalizer goes first, so that the deletion does not look like an operator's. */
function remove(persistent: PersistentVolume): ClaimStep | null {
  const isDeleted = persistent.metadata.deletionTimestamp !== undefined;
  return (
    withoutFinalizer(persistent) ?? (isDeleted ? null : { kind: 'delete persistent', persistent })
  );
}

function withoutFinalizer(persistent: PersistentVolume): ClaimStep | null {
  const { finalizers = [] } = persistent.metadata;
  if (!finalizers.includes(FINALIZER)) return null;
  const others = finalizers.filter((finalizer) => finalizer !== FINALIZER);
  return patchOf(persistent, { metadata: { finalizers: others } });
}

function isEnding({ metadata, status }: PersistentVolume): boolean {
  return metadata.deletionTimestamp !== undefined && status?.phase !== 'Bound';
}

function patchOf(persistent: PersistentVolume, patch: Patch<'PersistentVolume'>): ClaimStep {
  return { kind: 'patch persistent', persistent, patch };
}

/** Whether `volume` was bound to a later claim than `other`. */
function isNewer(volume: SeenVolume, other: SeenVolume): boolean {
  const { createdAt } = storedClaimOf(volume);
  const otherCreatedAt = storedClaimOf(other).createdAt;
  return createdAt === otherCreatedAt ? volume.id > other.id : createdAt > otherCreatedAt;
}

function storedClaimOf({ volume, claim }: SeenVolume): StoredClaim {
  return must(claim ?? undefined, () => `The volume ${volume} has no stored claim`);
}
