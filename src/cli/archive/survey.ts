/** Works out which states of a database an archive still has, without rebuilding any. */

import { nameOfRange } from '../../cluster/archive/blobs/range-objects.ts';
import { BlobRefSet } from '../../cluster/archive/blobs/ref-set.ts';
import type { Keyed } from '../../cluster/archive/holders.ts';
import type { Inventory } from '../../cluster/archive/inventory.ts';
import { clusterOf, groupOf, type Span } from '../../cluster/archive/manifest.ts';
import { damageOf, type Reader } from '../../cluster/archive/reader.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import { momentText } from '../../database/history/moment.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';

/** An archive, and its listing. */
export interface ListedArchive {
  readonly reader: Reader;
  readonly inventory: Inventory;
}

/** What is said about one database. Only `problems` make a command fail. */
export interface Remarks {
  readonly problems: Set<string>;
  readonly notes: Set<string>;
}

/** Returns a group without the states that need a missing or altered object. */
export async function whatIsLeft(
  { reader, inventory }: ListedArchive,
  group: Keyed,
  { problems, notes }: Remarks,
): Promise<Keyed> {
  const spans: Span[] = [];
  const damages = new Map<Span, string>();
  for (const span of group.spans) {
    const { id, point, pageCount } = span;
    const ofBase = await inventory.missingOfBase(span);
    if (ofBase !== null) damages.set(span, reader.store.lackOf(ofBase));
    // A restore needs only the pages of a base, and the span before may lead to the same state.
    const hasPages = (await inventory.missingOfBase({ id, point, pageCount })) === null;
    if (!hasPages && (spans.at(-1)?.end.index ?? -1) < point.index) continue;
    const { end, damage } =
      (await inventory.missingOfLog(reader.manifest, span.log)) === null
        ? { end: span.end, damage: null }
        : await reader.reach(group.key, span, (name) => inventory.has(name));
    if (damage !== null) damages.set(span, damage);
    spans.push({ ...span, end });
  }
  for (const [span, damage] of damages) {
    const lost = lostPeriodOf(span, spans);
    if (lost !== null) problems.add(damage).add(lost);
    else if (span === group.spans.at(-1)) problems.add(damage);
    else notes.add(`${damage}, but other objects have the same states`);
  }
  const hasEnd = spans.at(-1)?.end.index === group.spans.at(-1)?.end.index;
  return { ...group, spans, ending: hasEnd ? group.ending : 'lost' };
}

/** Returns the blobs that any state of a database names, as far as that can be read. */
export async function blobsIn(reader: Reader, lineage: readonly Keyed[]): Promise<BlobRefSet> {
  const refs = new BlobRefSet();
  const add = async (key: string, span: Span): Promise<void> => {
    for await (const ref of reader.blobsOf(key, span)) refs.add(ref);
  };
  for (const { key, spans, settings } of lineage)
    // `whatIsLeft` reports the damage.
    for (const span of metadataVolumeOf(settings) === null ? [] : spans)
      await add(key, span).catch(damageOf);
  return refs;
}

/** Returns the first missing or altered object of each blob of a database. */
export async function lacksOfBlobs(
  { reader, inventory }: ListedArchive,
  lineage: readonly Keyed[],
): Promise<string[]> {
  const lacks: string[] = [];
  for (const ref of await blobsIn(reader, lineage)) {
    const gap = inventory.blobs.gapOf(ref);
    if (gap !== null) lacks.push(reader.store.lackOf(nameOfRange(reader.store, gap)));
  }
  return lacks;
}

/** Returns the keys of the groups whose volume has not been filled completely. */
export function unfinishedIn(groups: readonly Keyed[]): Set<string> {
  const isUnfinished = new Map<string, boolean>();
  const keys = new Set<string>();
  // A folder is made before the databases of its files.
  for (const group of groups.toSorted((a, b) => groupOf(a.key) - groupOf(b.key))) {
    const { key, settings } = group;
    if (volumeOf(group) === null) continue;
    const volume = `${clusterOf(key)} ${volumeOf(group)}`;
    if (metadataVolumeOf(settings) !== null)
      isUnfinished.set(volume, settings.attached?.unfinished === true);
    if (isUnfinished.get(volume) === true) keys.add(key);
  }
  return keys;
}

/** Describes the states of `span` that none of `left` has, or returns null. */
function lostPeriodOf(span: Span, left: readonly Span[]): string | null {
  let reached: Span['end'] | null = null;
  for (const { point, end } of left) {
    const needed: number = reached === null ? span.point.index : reached.index + 1;
    if (point.index <= needed && needed <= end.index) reached = end;
  }
  if (reached !== null && reached.index >= span.end.index) return null;
  const from = reached === null ? `from ${momentText(span.point)}` : `after ${momentText(reached)}`;
  const next = left.find(({ point }) => point.index > (reached ?? span.point).index);
  const to =
    next === undefined ? `up to ${momentText(span.end)}` : `and before ${momentText(next.point)}`;
  return `the states ${from} ${to} are lost`;
}
