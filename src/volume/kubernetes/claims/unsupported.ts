/** Finds what the driver cannot do. Each problem is a text with its cause and its remedy. */

import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../api/objects.ts';
import { bytesOfQuantity, quantityOfBytes } from '../api/quantity.ts';
import { DRIVER } from '../names.ts';
import { limitFor } from '../provisioning.ts';
import { annotatedSettingsOf, CLONE_AT, parameterSettingsOf } from './annotations.ts';
import { sourceKeyOf } from './facts.ts';
import { capacityOf } from './persistent-volume.ts';

/** Returns the size that a claim asks for, or null if no volume can have it. */
export function requestedBytesOf({ spec }: PersistentVolumeClaim): number | null {
  return bytesOfQuantity(spec.resources?.requests?.storage ?? '0');
}

/** Yields the problems of a claim, whether it is new or bound. */
export function* problemsOfClaim(claim: PersistentVolumeClaim): Generator<string> {
  const { spec, metadata } = claim;
  if (spec.accessModes?.includes('ReadWriteMany'))
    yield (
      'ReadWriteMany is not supported, because one machine holds a volume at a time. Create ' +
      'the claim with ReadWriteOnce, which pods on the same machine can share'
    );
  if (spec.accessModes?.includes('ReadOnlyMany'))
    yield (
      'ReadOnlyMany is not supported, because one machine holds a volume at a time. Create ' +
      'the claim with ReadWriteOnce and mount it with readOnly, or give each reader a clone'
    );
  if (spec.volumeMode === 'Block')
    yield (
      'The volumeMode Block is not supported, because quorlite replicates files. Create the ' +
      'claim with the volumeMode Filesystem'
    );
  if (spec.volumeAttributesClassName)
    yield (
      'A VolumeAttributesClass is not supported. Remove volumeAttributesClassName, and give ' +
      `settings as annotations, such as ${DRIVER}/cache`
    );
  if (requestedBytesOf(claim) === null) yield 'The size is too large. Request less than 8Pi';
  if (metadata.annotations?.[CLONE_AT] !== undefined && sourceKeyOf(claim) === null)
    yield (
      `The annotation ${CLONE_AT} needs a dataSource. Create a new claim with both. To take ` +
      'an existing claim back in time, use "quorlite volume restore"'
    );
  const annotated = annotatedSettingsOf(claim);
  if (annotated.kind === 'invalid') yield annotated.problem;
}

/** Yields the reasons for which a class gets no new volumes. */
export function* problemsOfClass(storageClass: StorageClass): Generator<string> {
  const { metadata, parameters, mountOptions = [], allowedTopologies = [] } = storageClass;
  const remedy = `Create the StorageClass ${metadata.name} without`;
  const defaults = parameterSettingsOf(parameters);
  if (defaults.kind === 'invalid')
    yield `${defaults.problem}. Correct the StorageClass ${metadata.name}, and create it again`;
  if (mountOptions.length > 0) yield `Mount options are not supported. ${remedy} mountOptions`;
  if (allowedTopologies.length > 0)
    yield (
      'A topology is not supported, because every machine of quorlite has every volume. ' +
      `${remedy} allowedTopologies, and give the pods a node affinity`
    );
}

/** Yields the reasons for which a new volume cannot have the content that its claim asks for. */
export function* problemsOfContent(
  claim: PersistentVolumeClaim,
  source: PersistentVolume | null,
): Generator<string> {
  const { spec, metadata } = claim;
  if (spec.selector !== undefined)
    yield (
      'A claim with a selector gets no new volume. Create the claim without the selector, or ' +
      'create a PersistentVolume that matches it'
    );
  const asked = spec.dataSourceRef ?? spec.dataSource;
  if (asked === undefined) return;
  if (asked.kind !== 'PersistentVolumeClaim' || asked.apiGroup)
    yield (
      `A ${asked.kind} is not supported as a dataSource. Name a PersistentVolumeClaim, and ` +
      `choose an earlier moment with the annotation ${CLONE_AT}`
    );
  else if (asked.namespace && asked.namespace !== metadata.namespace)
    yield (
      `A clone cannot cross namespaces. Create the claim in ${asked.namespace}, or use ` +
      '"quorlite volume fork" and a static PersistentVolume'
    );
  else if (source === null)
    yield (
      `The dataSource ${asked.name} is no bound claim of quorlite in this namespace. Check ` +
      'its name and its StorageClass. The clone begins when that claim is bound'
    );
  else if (limitFor(requestedBytesOf(claim) ?? Infinity) < capacityOf(source))
    yield (
      'A clone cannot be smaller than its source. Create the claim with at least ' +
      quantityOfBytes(capacityOf(source))
    );
}
