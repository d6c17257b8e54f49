/**
 * Orders the facts of an archive and of a catalog, without a clock. Nothing here does I/O.
 *
 * Before the writer uploads changed facts, it notes a *mark* in the catalog: a serial number and
 * their hash. The log object has the mark too. So a catalog that has the archive's newest mark has
 * had the archive's facts, and one that lacks the mark is from before, or has gone another way.
 */

import type { SurvivingCatalog } from '../databases/surviving-data.ts';
import { factsInCatalog, factsInManifest } from './catalog-facts.ts';
import type { FactsMark, Manifest } from './manifest.ts';

/** The catalog keeps the marks with so many of the newest serial numbers. */
const NOTED_MAX = 8;

/**
 * Which side has the later facts. With `two pasts`, each may have a change that the other lacks.
 * With `unknown`, they differ, and one side has no marks that fit, as after release 0.7.
 */
export type CatalogOrder = 'same' | 'node' | 'archive' | 'two pasts' | 'unknown';

/** Compares an archive with a catalog of the cluster that has written it. */
export function catalogOrderOf(
  manifest: Manifest,
  { catalog, notes }: SurvivingCatalog,
): CatalogOrder {
  const { cluster, marks = [] } = manifest;
  if (cluster === null) return 'node';
  const archived = factsInManifest(manifest, cluster);
  const own = factsInCatalog(catalog, cluster);
  if (own === archived) return 'same';
  const newest = marks.at(-1);
  if (newest?.hash !== archived) {
    // A writer that leaves out the mark may have left out the version too.
    const orders = { ...catalog.orders, version: manifest.appVersion ?? null };
    return factsInCatalog({ ...catalog, orders }, cluster) === archived ? 'same' : 'unknown';
  }
  const noted = marksIn(notes);
  if (hasMark(noted, newest)) return 'node';
  const sharedAt = marks.findLastIndex((mark) => noted.some((one) => isSameMark(one, mark)));
  if (marks.slice(Math.max(0, sharedAt)).some(({ hash }) => hash === own)) return 'archive';
  const last = noted.at(-1);
  if (last === undefined) return 'unknown';
  // The archive no longer lists the catalog's last mark, or a later one was uploaded in its place.
  const isPassed = last.serial < newest.serial && marks.every((one) => one.serial !== last.serial);
  return isPassed && last.hash === own ? 'archive' : 'two pasts';
}

/** Returns the marks that a catalog has noted, oldest first. */
export function marksIn({ marks }: SurvivingCatalog['notes']): readonly FactsMark[] {
  return marks === undefined ? [] : (JSON.parse(marks) as FactsMark[]);
}

/** Whether a catalog with these marks has noted `mark`, or has forgotten that. */
export function hasMark(noted: readonly FactsMark[], mark: FactsMark): boolean {
  const isForgotten = mark.serial <= (noted.at(-1)?.serial ?? 0) - NOTED_MAX;
  return isForgotten || noted.some((one) => isSameMark(one, mark));
}

/** Returns the next mark, and what the catalog must note before the archive gets that. */
export function nextMark(
  noted: readonly FactsMark[],
  { marks = [] }: Pick<Manifest, 'marks'>,
  hash: string,
): { readonly mark: FactsMark; readonly noted: readonly FactsMark[] } {
  // The upload may fail, and the archive then keeps a mark that the writer has accepted.
  const accepted = marks.slice(-1).filter((one) => !hasMark(noted, one));
  const earlier = [...accepted, ...noted].sort((a, b) => a.serial - b.serial);
  const mark = { serial: (earlier.at(-1)?.serial ?? 0) + 1, hash };
  const kept = earlier.filter(({ serial }) => serial > mark.serial - NOTED_MAX);
  return { mark, noted: [...kept, mark] };
}

function isSameMark(a: FactsMark, b: FactsMark): boolean {
  return a.serial === b.serial && a.hash === b.hash;
}
