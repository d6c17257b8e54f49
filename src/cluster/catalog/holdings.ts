/** Reads from a catalog which node may write what. */

import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { Catalog, DatabaseRecord, Holding } from './records.ts';
import { APPLICATION, type TenureSubject } from './tenures.ts';
import { volumeOf } from './volume-rules.ts';

const NEVER_HELD: Holding = { term: 0, node: null, isLost: false };

/** The tenure and the holder of a volume. */
export interface VolumeHolding extends Holding {
  /** With false, the volume belongs to the application of `quorlite run`. */
  readonly isAttached: boolean;
  readonly subject: TenureSubject;
}

/**
 * A volume that has passed to the application has no holder until the application's next tenure.
 */
export function holdingOf(catalog: Catalog, volume: string): VolumeHolding {
  const isAttached = catalog.attached.values().some(({ settings }) => settings.volume === volume);
  const subject = isAttached || catalog.volumeTenures.has(volume) ? volume : APPLICATION;
  return { ...holdingOfSubject(catalog, subject), isAttached, subject };
}

/** Returns the latest tenure of the application, or of an attached volume. */
export function holdingOfSubject(
  { active, volumeTenures }: Catalog,
  subject: TenureSubject,
): Holding {
  if (subject === APPLICATION) return { ...active, isLost: false };
  return volumeTenures.get(subject) ?? NEVER_HELD;
}

/** Returns the other volumes of a volume's latest tenure, unless they have had a later one. */
export function volumesHeldWith(catalog: Catalog, volume: string): string[] {
  const { subject, term: tenure } = holdingOf(catalog, volume);
  const all =
    subject === APPLICATION
      ? inVolumesOfApplication(catalog).flatMap((record) => volumeOf(record) ?? [])
      : [...catalog.volumeTenures].filter(([, { term }]) => term === tenure).map(([name]) => name);
  return [...new Set(all)].filter((name) => name !== volume);
}

/** Returns the fenced databases that follow the tenures of a subject. */
export function fencedBy(catalog: Catalog, subject: TenureSubject): DatabaseRecord[] {
  const { term: tenure } = holdingOfSubject(catalog, subject);
  return [...catalog.fenced.values()].filter(({ header }) => header.writer === tenure);
}

/** Returns the databases of the volumes that belong to the application of `quorlite run`. */
export function inVolumesOfApplication({ attached, volumes }: Catalog): DatabaseRecord[] {
  const metadataRecords = volumes
    .values()
    .filter(({ id, name }) => name !== null && !attached.has(id))
    .map(({ settings }) => metadataVolumeOf(settings));
  const names = new Set(metadataRecords);
  return [...volumes.values()].filter((record) => names.has(volumeOf(record)));
}
