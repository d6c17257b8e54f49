/** Reads from a catalog which node may write what. */

import { folderVolumeOf } from '../../sqlite/request/database-settings.ts';
import type { Catalog, DatabaseRecord, Holding } from './records.ts';
import { APPLICATION, type TermSubject } from './terms.ts';
import { volumeOf } from './volume-rules.ts';

const NEVER_HELD: Holding = { term: 0, node: null, isLost: false };

/** The term and the holder of a volume. */
export interface VolumeHolding extends Holding {
  /** With false, the volume belongs to the application of `quorlite run`. */
  readonly isAttached: boolean;
  readonly subject: TermSubject;
}

/** A volume that has passed to the application has no holder until the application's next term. */
export function holdingOf(catalog: Catalog, volume: string): VolumeHolding {
  const isAttached = catalog.attached.values().some(({ settings }) => settings.volume === volume);
  const subject = isAttached || catalog.volumeTerms.has(volume) ? volume : APPLICATION;
  return { ...holdingOfSubject(catalog, subject), isAttached, subject };
}

/** Returns the latest term of the application, or of an attached volume. */
export function holdingOfSubject({ active, volumeTerms }: Catalog, subject: TermSubject): Holding {
  if (subject === APPLICATION) return { ...active, isLost: false };
  return volumeTerms.get(subject) ?? NEVER_HELD;
}

/** Returns the fenced databases that follow the terms of a subject. */
export function fencedBy(catalog: Catalog, subject: TermSubject): DatabaseRecord[] {
  const { term } = holdingOfSubject(catalog, subject);
  return [...catalog.fenced.values()].filter(({ header }) => header.writer === term);
}

/** Returns the databases of the volumes that belong to the application of `quorlite run`. */
export function inVolumesOfApplication({ attached, volumes }: Catalog): DatabaseRecord[] {
  const folders = volumes
    .values()
    .filter(({ id, name }) => name !== null && !attached.has(id))
    .map(({ settings }) => folderVolumeOf(settings));
  const names = new Set(folders);
  return [...volumes.values()].filter((record) => names.has(volumeOf(record)));
}
