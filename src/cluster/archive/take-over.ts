/**
 * Makes this node the writer of an archive. An upload of an earlier writer may still arrive, and
 * must not replace an object. A store that obeys conditional uploads sees to that, and the log just
 * goes on. On any other store, and after damage, the writer *restarts* the log: it reserves a range
 * of numbers in the catalog, and begins there with keys and a summary of its own. Readers start
 * from the newest summary, so they never see what is added below it.
 */

import { assert } from '../../base/pure/assert.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import { below } from '../../base/pure/prng.ts';
import { isExternal, nullIf } from '../../base/system/failures.ts';
import type { KeysCopy, Notes } from '../catalog/archive-notes.ts';
import type { Parts } from '../control/parts.ts';
import {
  type Destination,
  type DestinationOptions,
  findDestination,
} from './branches/destination.ts';
import { storeOfBranch } from './branches/folders.ts';
import type { NoticeTimes } from './branches/notice.ts';
import { changeKeyOf, type WholeArchive } from './branches/others.ts';
import { isBegun } from './branches/read.ts';
import { branchesToRekey, ROOT, successorOf } from './branches/records.ts';
import { EncryptedStore, NUMBER_MAX, numbered } from './encrypted-store.ts';
import type { RepairableArchive } from './head-repairs.ts';
import { ARCHIVE_FORMAT, nextKeys, openKeys } from './keys.ts';
import { LogWriter } from './log-writer.ts';
import type { Compress } from './objects.ts';
import { checkCreated } from './outdated.ts';
import { OwnedStore } from './owned-store.ts';
import { Ownership } from './ownership.ts';
import type { Reader } from './reader.ts';
import { keepSpare } from './spares.ts';
import type { ArchiveStore } from './store.ts';

/** How many numbers one restart reserves. A writer that has used them restarts again. */
const RESERVED_NUMBERS = 200_000;

/** The object with which a writer tests its store. */
const PROBE = 'probe/conditional';

/** Where a writer has left an archive. */
export interface LogPosition {
  /** The id of the archive. */
  readonly id: string;
  readonly number: number;
  readonly timeMs: number;
}

/** The log of a new writer, and the store that it writes to. */
export interface TakenArchive extends Pick<Destination, 'id' | 'branches' | 'plan'> {
  readonly log: LogWriter;
  readonly store: OwnedStore;
  readonly archive: WholeArchive;
}

/** Options of `takeOver`. */
export interface TakeOver extends Omit<DestinationOptions, 'compare'> {
  readonly compress: Compress;
  readonly notice: NoticeTimes;
  /** The least format that the archive must have. */
  readonly format: number;
  /** Where this node's previous writer has stopped, if the node has led ever since. */
  readonly left: LogPosition | null;
  /** As in `DestinationOptions`. `isChanged` says that the branch is not as the cluster left it. */
  readonly compare: (
    reader: Reader,
    notes: Notes,
    isChanged: boolean,
  ) => ReturnType<DestinationOptions['compare']>;
}

/** Reads the archive, and repairs its log. @throws {QuorliteError} `wrong-cluster` if not ours */
export async function takeOver(parts: Parts, options: TakeOver): Promise<TakenArchive> {
  const { random, clock } = parts;
  const { cluster, compress, onLoss } = options;
  const { id, found, claim, branches, plan } = await findDestination(parts, {
    ...options,
    compare: (own, notes, isKnown) =>
      options.compare(own.reader, notes, !isKnown || !isAsLeft(own, options.left)),
  });
  const { old, reader } = found;
  const begun = branches.filter(isBegun);
  const folder = storeOfBranch(options.store, id);
  const plain = new EncryptedStore(folder, null);
  const format = id === ROOT ? options.format : ARCHIVE_FORMAT.branches;
  const ownership = await putBack(found, folder, onLoss);
  const archive = { ...options, random, prove: () => ownership.prove() };
  await ownership.prove();
  const isConditional = await obeysConditions(plain);
  const reserved = Number(claim.notes.reserved ?? 0);
  const isInUse = reserved > reader.manifest.number;
  const restarts = !isConditional || reader.damage !== null || isInUse;
  const from = Math.max(reserved, reader.newest, old?.number ?? 0) + 1;
  const end = from + RESERVED_NUMBERS;
  assert(end < NUMBER_MAX, () => `The archive has no numbers left after ${from}`);
  // A copy of the data directories would reserve the same range.
  const start = from + below(random, RESERVED_NUMBERS / 2);
  if (restarts) await claim.note({ reserved: String(end) });
  // Only now, because a node that was replaced may have read the log while that was restarted.
  const loss = reader.damage ?? (plan === null ? lossSince(found, options.left) : null);
  if (loss !== null) onLoss(loss);
  const changesKey = plan !== null || old?.isFirst === false;
  const answeredMs = clock.calendar() - options.notice.waitMs;
  // The writer's own keys come last, so that an interrupted change of the key is repeated.
  for (const other of changesKey ? branchesToRekey(begun, cluster, answeredMs) : [])
    if (other.id !== id) await changeKeyOf(archive, other);
  let keys = old;
  if (keys === null || !keys.isFirst || keys.format < format || restarts) {
    const name = numbered('keys', restarts ? start : (old?.number ?? 0) + 1);
    keys = openKeys(name, nextKeys(old, { ...options, format }, random), options.keys);
    checkCreated(name, await ownership.add(name, encodeText(keys.text), isConditional));
  }
  const branch = id === ROOT ? {} : { branch: id };
  const ownKeys: KeysCopy = { place: folder.place, name: keys.name, text: keys.text, ...branch };
  // The note `writer` changes only after the object that begins a branch, or opens it again.
  const isOpen = plan === null && successorOf(begun, cluster) === null;
  await claim.note({ keys: JSON.stringify(ownKeys), ...(isOpen && { writer: cluster }) });
  const store = new OwnedStore(folder, keys, ownership);
  const log = new LogWriter({ store, random, compress }, reader, isConditional ? null : end);
  if (restarts) await log.restart(start, reader.damage === null ? null : clock.calendar());
  // From here on, conditions keep the writers apart.
  if (isConditional && restarts) await claim.note({ reserved: String(start) });
  // An earlier object would let an earlier key open the archive. A later check tries again.
  if (old !== null && old.name !== keys.name)
    await store.remove(old.name).catch(nullIf(isExternal));
  // The spare also tells a reader the name of the keys, if the store does not list them.
  if (old?.name !== keys.name) await keepSpare(store, keys.name).catch(nullIf(isExternal));
  return { log, store, archive, id, branches, plan };
}

/** Uploads the objects without which the archive could not be read. */
async function putBack(
  { old, reader, repairs }: RepairableArchive,
  store: ArchiveStore,
  onLoss: TakeOver['onLoss'],
): Promise<Ownership> {
  if (old === null) return Ownership.ofEmptyPlace(store);
  const ownership = await Ownership.of(store, reader, repairs);
  for (const [name, bytes] of repairs) {
    onLoss(`the object ${name} is missing or altered`);
    await ownership.putBack(name, bytes);
  }
  return ownership;
}

function isAsLeft(
  { old, reader: { manifest } }: RepairableArchive,
  left: LogPosition | null,
): boolean {
  if (left === null) return true;
  return old?.id === left.id && manifest.number === left.number && manifest.timeMs === left.timeMs;
}

/** Says what the archive lacks of the uploads of this node's previous writer, or returns null. */
function lossSince({ old, reader }: RepairableArchive, left: LogPosition | null): string | null {
  if (left === null || old === null) return null;
  if (old.id !== left.id) return 'another archive of this cluster has taken its place';
  if (reader.manifest.number >= left.number) return null;
  return `the object ${numbered('log', left.number)} is missing`;
}

async function obeysConditions(store: EncryptedStore): Promise<boolean> {
  const bytes = encodeText('quorlite tests with this object whether an upload can replace it\n');
  const first = await store.create(PROBE, bytes);
  return (first === 'created' ? await store.create(PROBE, bytes) : first) === 'exists';
}
