/**
 * Until a new branch has a base of a database, or a complete moment of a volume, a reader takes the
 * last state that the fork contains, from any other branch. A volume comes from one branch as a
 * whole, because the positions in its metadata mean nothing in another.
 */

import { CleanupStack } from '../../../base/pure/cleanup-stack.ts';
import { nullIf } from '../../../base/system/failures.ts';
import { entriesOf } from '../../../database/history/block.ts';
import { decodeEntry, digestOf } from '../../../database/state/entry.ts';
import { type Ancestry, sharedAncestry } from '../../../database/state/runs.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import { metadataVolumeOf } from '../../../sqlite/request/database-settings.ts';
import { volumeOf } from '../../catalog/volume-rules.ts';
import {
  ancestryInArchive,
  type Archived,
  type End,
  type Manifest,
  type Span,
} from '../manifest.ts';
import type { Lender, Reader } from '../reader.ts';
import { type Branch, isReadable } from './read.ts';

/** A row of a manifest, with its key. */
type Row = readonly [key: string, archived: Archived];

/** What another branch has of an inherited group. `shared` is the last state of both. */
interface Offer extends Lender {
  readonly archived: Archived;
  readonly shared: Ancestry;
  readonly index: Index;
}

/** Returns the rows of each living database or volume that the branch cannot restore by itself. */
export function subjectsWithoutBase({ databases, fork }: Manifest): Row[][] {
  if (fork === undefined) return [];
  const subjects = Map.groupBy(
    Object.entries(databases),
    ([, row]) => volumeOf(row) ?? row.lineage,
  );
  return [...subjects.values()].filter((rows) => lacksBase(rows.map(([, row]) => row)));
}

/** Whether a volume goes on from before the fork. Only its content shows if it has to borrow. */
export function inheritsVolume(rows: readonly Archived[]): boolean {
  const isHeir = (row: Archived): boolean => row.endedMs === null && row.inherited !== undefined;
  return rows.some((row) => isHeir(row) && volumeOf(row) !== null);
}

/** Puts the borrowed spans into the reader's manifest. @throws {QuorliteError} `disk` */
export async function borrowMissingBases(reader: Reader, all: readonly Branch[]): Promise<void> {
  if (reader.manifest.fork === undefined) return;
  const branches = all.filter(isReadable).filter((branch) => branch.reader !== reader);
  const others = branches.map((branch) => branch.reader);
  reader.borrowing = { others, ownRows: { ...reader.manifest.databases } };
  const subjects = subjectsWithoutBase(reader.manifest);
  if (subjects.length === 0) return;
  const lenders = others.map((other) => new LendingBranch(other));
  for (const rows of subjects) {
    const [best] = offersFor(rows, lenders);
    if (best !== undefined) await takeOffers(reader, rows, best);
  }
}

/**
 * Borrows a volume from each branch that has it, the best first, until `read` finds something.
 * Otherwise the manifest stays as it was, and the result is null. @throws {QuorliteError} `disk`
 */
export async function readBorrowedVolume<T>(
  reader: Reader,
  volume: string,
  read: () => Promise<T | null>,
): Promise<T | null> {
  const { borrowing, manifest } = reader;
  if (borrowing === null) return null;
  const rows = rowsOfVolume(borrowing.ownRows, volume);
  if (!inheritsVolume(rows.map(([, row]) => row))) return null;
  const before = Object.fromEntries(rowsOfVolume(manifest.databases, volume));
  using undo = new CleanupStack();
  undo.defer(() => {
    for (const [key] of rows) Reflect.deleteProperty(manifest.databases, key);
    Object.assign(manifest.databases, before);
  });
  const lenders = borrowing.others.map((other) => new LendingBranch(other));
  for (const offers of offersFor(rows, lenders)) {
    await takeOffers(reader, rows, offers);
    const found = await read();
    if (found === null) continue;
    undo.move();
    return found;
  }
  return null;
}

/** The groups of a branch, by the runs that they list. */
class LendingBranch {
  readonly #reader: Reader;
  readonly #byRun = new Map<string, Row[]>();

  constructor(reader: Reader) {
    this.#reader = reader;
    for (const row of Object.entries(reader.manifest.databases))
      for (const [id] of ancestryInArchive(row[1]))
        this.#byRun.set(id, [...(this.#byRun.get(id) ?? []), row]);
  }

  /** Returns the last state of the branch that `inherited` contains, or null. */
  offerFor(inherited: Ancestry): Offer | null {
    const related = new Set(inherited.flatMap(([id]) => this.#byRun.get(id) ?? []));
    const offers = [...related].flatMap(([key, archived]): Offer[] => {
      const shared = sharedAncestry(inherited, ancestryInArchive(archived));
      const last = shared.at(-1)?.[1] ?? -1;
      const span = archived.spans.findLast(({ point }) => point.index <= last);
      if (span === undefined) return [];
      const index = Math.min(last, span.end.index);
      return [{ reader: this.#reader, key, archived, shared, index }];
    });
    return offers.sort(byLateness).at(-1) ?? null;
  }
}

function lacksBase(rows: readonly Archived[]): boolean {
  const living = rows.filter(({ endedMs }) => endedMs === null);
  if (living.some((row) => volumeOf(row) !== null))
    return living.some(({ inherited, spans }) => inherited !== undefined && spans.length === 0);
  const isInherited = rows.some(({ inherited }) => inherited !== undefined);
  return living.length > 0 && isInherited && rows.every(({ spans }) => spans.length === 0);
}

function rowsOfVolume(databases: Manifest['databases'], volume: string): Row[] {
  return Object.entries(databases).filter(([, row]) => volumeOf(row) === volume);
}

/** A branch that has all groups comes first, and then one with a later state of the first group. */
function offersFor(
  rows: readonly Row[],
  lenders: readonly LendingBranch[],
): ReadonlyMap<string, Offer>[] {
  const heirs = rows.filter(([, { inherited }]) => inherited !== undefined);
  const isFirst = ([, row]: Row): boolean => volumeOf(row) === metadataVolumeOf(row.settings);
  const [firstKey] = heirs.findLast(isFirst) ?? [];
  const candidates = lenders.flatMap((lender) => {
    const offers = new Map<string, Offer>();
    for (const [key, { inherited = [] }] of heirs) {
      const offer = lender.offerFor(inherited);
      if (offer !== null) offers.set(key, offer);
    }
    const first = offers.get(firstKey ?? '');
    return first === undefined ? [] : [{ first, offers }];
  });
  candidates.sort((a, b) => a.offers.size - b.offers.size || byLateness(a.first, b.first));
  return candidates.toReversed().map(({ offers }) => offers);
}

/** The log indexes of one past ascend, also through restores and recoveries. */
function byLateness(a: Offer, b: Offer): number {
  return a.index - b.index;
}

async function takeOffers(
  reader: Reader,
  rows: readonly Row[],
  offers: ReadonlyMap<string, Offer>,
): Promise<void> {
  const { databases } = reader.manifest;
  for (const [key] of rows) Reflect.deleteProperty(databases, key);
  for (const [key, own] of rows.filter(([, { inherited }]) => inherited !== undefined)) {
    const offer = offers.get(key);
    const [, last = own] = rows.findLast(([, { lineage }]) => lineage === own.lineage) ?? [];
    const present = { name: last.name, endedMs: last.endedMs, ending: 'lost' } as const;
    const content = offer === undefined ? { spans: [] } : await contentOf(own, offer);
    databases[key] = { ...own, ...present, ...content };
    if (offer !== undefined) for (const { id } of content.spans) reader.lenders.set(id, offer);
  }
}

/** Returns the parts of a row that belong to the lender's log. */
async function contentOf(
  own: Archived,
  offer: Offer,
): Promise<Partial<Archived> & Pick<Archived, 'spans'>> {
  const { archived, shared, index } = offer;
  const spans: Span[] = [];
  for (const span of archived.spans.filter(({ point }) => point.index <= index))
    spans.push(span.end.index <= index ? span : { ...span, end: await endWithin(offer, span) });
  const { volumeLoad: _own, ...settings } = own.settings;
  const { volumeLoad } = archived.settings;
  return {
    spans,
    begins: archived.begins,
    runs: { earlier: shared.slice(0, -1), id: shared.at(-1)?.[0] ?? null },
    settings: { ...settings, ...(volumeLoad !== undefined && { volumeLoad }) },
    ...(archived.isLeftOut === true && { isLeftOut: true }),
  };
}

/**
 * Reads the entry at which the fork leaves a span. If that is damaged, the end has the digest of no
 * state, so that a reader of the span meets the damage and names it.
 */
async function endWithin({ reader, key, index }: Offer, span: Span): Promise<End> {
  const find = async (): Promise<End> => {
    for await (const block of reader.blocks(key, span, index - 1)) {
      const data = entriesOf(block).find((entry) => entry.index === index)?.data;
      const entry = data === undefined ? null : decodeEntry(data);
      if (data !== undefined && entry !== null && entry !== 'newer')
        return { index, digest: digestOf(data), clockMs: entry.clockMs };
    }
    return span.point;
  };
  if (index === span.point.index) return span.point;
  const found = await find().catch(nullIf('corrupt'));
  return found ?? { index, digest: '', clockMs: span.point.clockMs };
}
