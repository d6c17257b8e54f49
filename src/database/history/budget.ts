/**
 * Who owns each byte of a node's history, and what gives way first. Nothing here does I/O.
 *
 * An *undo* is the last state of a group that is dropped or replaced: its `main.db`, and the files
 * with the entries since that checkpoint. A reserved undo never gives way to the limit. All other
 * bytes belong to their database, with all groups that it has had, and the largest gives way first.
 * The databases of a volume count as one, because a moment of the volume needs all of them.
 *
 * A volume also pays for the blobs that only its history keeps. The default limit counts only those
 * that were written within the history, so a deletion of any size can be undone.
 */

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { HistoryBlobs } from './blob-account.ts';
import type { HistoryFile } from './history-file.ts';

/** Without a limit, history takes this much, besides the reserved undos. */
export const HISTORY_BYTES: number = 8 * 1024 ** 3;

/** Reserved undos leave the rest of a limit to the entries. */
const UNDO_SHARE = 3 / 4;

/** The quiet databases of a volume keep their history, in at most this part of the volume's. */
const QUIET_SHARE = 1 / 8;

const MIB = 1_048_576;

/** A history whose blobs are being read does not give way for less disk space than this. */
const GAIN_BYTES_MIN = 4 * MIB;

/** The reservation of an undo. */
export interface Undo {
  /** That of a `load` lasts only until the next load, so frequent loads reserve one file. */
  readonly kind: 'undo' | 'load';
  /** A checkpoint of the group. The entries from there on are needed. */
  readonly index: Index;
  /** The size of the database. */
  readonly bytes: number;
}

/** What a node has of one group. */
export interface Holding {
  readonly group: GroupId;
  /** The segments, and then the node's own files. Both are oldest first. */
  readonly files: readonly HistoryFile[];
  /** The size of its last `main.db`, if it was dropped or replaced. */
  readonly retiredBytes: number | null;
  readonly undo: Undo | null;
  readonly blobs: () => HistoryBlobs | null;
}

/** Who pays for a group. */
export interface Payers {
  readonly lineageOf: (group: GroupId) => GroupId;
  readonly volumeOf: (group: GroupId) => string | undefined;
}

/** The state of a disk. */
export interface Space {
  /** The limit that the operator has set, or null. */
  readonly bytesMax: number | null;
  readonly freeBytes: number;
  /** The size of uploads and other files that will soon be deleted. */
  readonly temporaryBytes: number;
}

/** What the line of `--keep-free` asks for (see `free-line.ts`), and the node's writes. */
export interface SpaceDemand {
  /** It is negative if there is room above the line. */
  readonly lackingBytes: number;
  readonly spoolBytes: number;
  /** If positive, the node refuses writes until it has this much more. */
  readonly urgentBytes: number;
}

/** What the order of the reserved undos follows from. */
export interface UndoFacts extends Pick<Payers, 'volumeOf'> {
  /** Whether a group belongs to a dropped fork of a volume that still exists. */
  readonly isOfDroppedFork: (group: GroupId) => boolean;
  /** The groups whose undos have given way. */
  readonly deleted: readonly GroupId[];
}

/** How much history must be deleted. */
export interface Excess {
  readonly bytes: number;
  /** Whether the disk is short of space. Otherwise only the limit is exceeded. */
  readonly isForDisk: boolean;
  /** Which reserved undos must go too, when nothing else is left. */
  readonly undos: 'all' | 'of volumes' | 'none';
  /** Which blobs count for the choice of what goes. */
  readonly counted: 'all' | 'recent';
}

/** Returns the disk space that a group takes. It lacks the files that were not read yet. */
export function bytesOf({ files, retiredBytes }: Holding): number {
  return sum(files, sizeOf) + (retiredBytes ?? 0);
}

/** Returns the size of the blobs that only this history keeps. `bytesOf` lacks them. */
export function blobBytesOf({ blobs }: Holding): number {
  return blobs()?.bytesBefore(Infinity) ?? 0;
}

/** Returns the size of the history's blobs that a reader keeps too. `blobBytesOf` lacks them. */
export function pinnedBytesOf({ blobs }: Holding): number {
  return blobs()?.pinnedBytes ?? 0;
}

/** Leaves out each volume whose history would free next to nothing, because it is being read. */
export function worthDeleting<T extends Holding>(all: readonly T[], { volumeOf }: Payers): T[] {
  const read = all.filter((one) => pinnedBytesOf(one) > 0).map(({ group }) => volumeOf(group));
  let left = [...all];
  for (const volume of new Set(read)) {
    if (volume === undefined) continue;
    const own = all.filter(({ group }) => volumeOf(group) === volume);
    const gainBytes = sum(own, (one) => bytesOf(one) + blobBytesOf(one));
    if (gainBytes < Math.min(GAIN_BYTES_MIN, sum(own, pinnedBytesOf)))
      left = left.filter(({ group }) => volumeOf(group) !== volume);
  }
  return left;
}

/** Returns how much of `bytesOf` is reserved. */
export function reservedBytesOf({ files, retiredBytes, undo }: Holding): number {
  if (undo === null) return 0;
  return sum(files, (file) => (isNeeded(file, undo) ? sizeOf(file) : 0)) + (retiredBytes ?? 0);
}

/** Returns the size of all that goes before a reserved undo. */
export function unreservedBytesOf(all: readonly Holding[]): number {
  return sum(all, (one) => bytesOf(one) - reservedBytesOf(one) + looseBlobBytesOf(one, 'all'));
}

/** Returns what must be deleted. */
export function excessOf(
  all: readonly Holding[],
  { bytesMax, freeBytes, temporaryBytes }: Space,
  { lackingBytes, spoolBytes, urgentBytes }: SpaceDemand,
): Excess {
  const reserved = sum(all, reservedBytesOf);
  // A database that is written to until its end makes its undo larger than it was reserved.
  const allowed =
    bytesMax === null
      ? HISTORY_BYTES + reserved
      : Math.max(bytesMax, reserved + bytesMax * (1 - UNDO_SHARE));
  const forDatabases = FREE_BYTES.history - freeBytes - temporaryBytes;
  const forLine = lackingBytes > 0 && unreservedBytesOf(all) < spoolBytes ? 0 : lackingBytes;
  const forDisk = Math.max(forDatabases, urgentBytes, forLine);
  const counted = bytesMax === null ? 'recent' : 'all';
  const used = sum(all, (one) => bytesOf(one) + looseBlobBytesOf(one, counted));
  const ofVolumes = freeBytes + temporaryBytes < FREE_BYTES.growth ? 'of volumes' : 'none';
  return {
    bytes: Math.max(used - allowed, forDisk),
    isForDisk: forDisk > 0,
    undos: urgentBytes > 0 ? 'all' : ofVolumes,
    counted: forDisk > 0 ? 'all' : counted,
  };
}

/** Returns the group whose oldest file goes next, or null if all that is left is reserved. */
export function nextToGo<T extends Holding>(
  all: readonly T[],
  { lineageOf, volumeOf }: Payers,
  counted: Excess['counted'],
): T | null {
  const looseBytesOf = (one: T): number =>
    bytesOf(one) - reservedBytesOf(one) + looseBlobBytesOf(one, counted);
  const loose = all.filter(
    ({ files: [oldest], undo }) => undo === null || (oldest && !isNeeded(oldest, undo)),
  );
  const databases = [...Map.groupBy(loose, ({ group }) => lineageOf(group)).values()].map(
    (groups) => ({
      first: groups.reduce((a, b) => (a.group < b.group ? a : b)),
      bytes: sum(groups, looseBytesOf),
    }),
  );
  const owners = Map.groupBy(databases, ({ first }) => volumeOf(first.group) ?? first.group);
  const totalOf = (own: typeof databases): number => sum(own, ({ bytes }) => bytes);
  const largest = greatest([...owners.values()], totalOf) ?? [];
  // Deleting a small history gains little, and an export of its path can still use it.
  const quietBytes = (totalOf(largest) * QUIET_SHARE) / largest.length;
  const busy = largest.filter(({ bytes }) => bytes >= quietBytes);
  return greatest(busy, ({ first }) => -oldestMsOf(first))?.first ?? null;
}

/** Returns the reserved undo that goes next, or null. Each rule narrows the choice if it can. */
export function nextUndoToGo<T extends Holding>(all: readonly T[], facts: UndoFacts): T | null {
  const { volumeOf, isOfDroppedFork, deleted } = facts;
  // The undo of a volume needs all its databases, so one volume goes before the next is touched.
  const broken = new Set(deleted.map(volumeOf));
  const isOfVolume = (group: GroupId): boolean => volumeOf(group) !== undefined;
  const isBroken = (group: GroupId): boolean => broken.has(volumeOf(group));
  let choice = all;
  for (const rule of [isOfDroppedFork, isOfVolume, isBroken]) {
    const preferred = choice.filter(({ group }) => rule(group));
    if (preferred.length > 0) choice = preferred;
  }
  return greatest(choice, (one) => bytesOf(one) + blobBytesOf(one));
}

/** Says why the undo of `wanted` does not fit beside those of `others`, or returns null. */
export function lackOfRoom(
  wanted: Holding,
  others: readonly Holding[],
  { bytesMax, freeBytes, temporaryBytes }: Space,
): string | null {
  const promisedBytesOf = (one: Holding): number =>
    reservedBytesOf(one) + (one.retiredBytes === null ? (one.undo?.bytes ?? 0) : 0);
  const [own, taken] = [promisedBytesOf(wanted), sum(others, promisedBytesOf)];
  const beside = taken > 0 ? `, other undos have ${sizeText(taken)}` : '';
  const text = `it needs ${sizeText(own)}${beside}`;
  const byLimit = (bytesMax ?? Infinity) * UNDO_SHARE;
  if (own + taken > byLimit) return `${text}, and --history-size allows ${sizeText(byLimit)}`;
  // Undos take at most as much as stays free, so that the databases have room to grow.
  const byDisk = freeBytes + temporaryBytes - FREE_BYTES.growth;
  if (own + taken > byDisk) return `${text}, and the free disk space allows ${sizeText(byDisk)}`;
  return null;
}

function looseBlobBytesOf(holding: Holding, counted: Excess['counted']): number {
  const blobs = holding.blobs();
  if (blobs === null) return 0;
  const bytes = blobs.bytesBefore(holding.undo?.index ?? Infinity);
  return counted === 'all' ? bytes : Math.min(bytes, blobs.recentBytes);
}

function isNeeded(file: HistoryFile, { index }: Undo): boolean {
  if (file.segment !== null) return false;
  return !file.isKnown || file.summary.through >= index;
}

/** Returns the time up to which history is lost with the oldest file. An unread file is old. */
function oldestMsOf({ files: [oldest] }: Holding): number {
  return oldest?.isKnown === true ? oldest.summary.newestMs : 0;
}

function sizeOf(file: HistoryFile): number {
  return file.isKnown ? file.summary.bytes : 0;
}

function sizeText(bytes: number): string {
  return `${(Math.max(0, bytes) / MIB).toFixed(1)} MiB`;
}

function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0);
}

function greatest<T>(items: readonly T[], valueOf: (item: T) => number): T | null {
  let best: { readonly item: T; readonly value: number } | null = null;
  for (const item of items) {
    const value = valueOf(item);
    if (best === null || value > best.value) best = { item, value };
  }
  return best?.item ?? null;
}
