/**
 * Makes this node the writer of an archive. An upload of an earlier writer may still arrive, and
 * must not replace an object. A store that obeys conditional uploads sees to that, and the log just
 * goes on. On any other store, and after damage, the writer *restarts* the log: it reserves a range
 * of numbers in the catalog, and begins there with keys and a summary of its own. Readers start
 * from the newest summary, so they never see what is added below it.
 */

import { assert } from '../../base/pure/assert.ts';
import { encodeText } from '../../base/pure/bytes.ts';
import type { ClusterId } from '../../base/pure/ids.ts';
import { below } from '../../base/pure/prng.ts';
import { isExternal, nullIf } from '../../base/system/failures.ts';
import { statesInHistory } from '../../database/history/log-blocks.ts';
import { claimed, type KeysCopy, keysIn, type Notes, readNotes } from '../catalog/archive-notes.ts';
import { type Parts, STEP_MS } from '../control/parts.ts';
import { type Access, EncryptedStore, NUMBER_MAX, numbered } from './encrypted-store.ts';
import { readForWriter, type RepairableArchive } from './head-repairs.ts';
import { idOf, nextKeys, openKeys } from './keys.ts';
import { LogWriter } from './log-writer.ts';
import type { Compress } from './objects.ts';
import { Outdated } from './outdated.ts';
import { OwnedStore } from './owned-store.ts';
import { checkOwner, originOf } from './owner.ts';
import { Ownership } from './ownership.ts';
import type { Reader } from './reader.ts';
import { checkNoOwnRemains } from './remains.ts';
import { keepSpare } from './spares.ts';
import { throwWithRemedy } from './store-errors.ts';
import type { TakeoverNotice } from './takeover-notice.ts';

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
export interface TakenArchive {
  readonly log: LogWriter;
  readonly store: OwnedStore;
}

/** Options of `takeOver`. */
export interface TakeOver extends Access {
  readonly cluster: ClusterId;
  readonly compress: Compress;
  /** The least format that the archive must have. */
  readonly format: number;
  /** Whether this node has led the catalog without a break since the call. */
  readonly isLeading: () => boolean;
  readonly onLoss: (reason: string) => void;
  readonly takeover: TakeoverNotice;
  /** Where this node's previous writer has stopped, if the node has led ever since. */
  readonly left: LogPosition | null;
  /**
   * Rejects if the archive has something that the cluster lacks. `isChanged` says that the archive
   * is not as the cluster has left it.
   */
  readonly compare: (reader: Reader, notes: Notes, isChanged: boolean) => Promise<void>;
}

/** Reads the archive, and repairs its log. @throws {QuorliteError} `wrong-cluster` if not ours */
export async function takeOver(parts: Parts, options: TakeOver): Promise<TakenArchive> {
  const { random, clock } = parts;
  const { cluster, compress, onLoss, takeover } = options;
  const readAt = clock.now();
  const plain = new EncryptedStore(options.store, null);
  const copy = copyIn(await currentNotes(parts), options);
  const found = await readForWriter(options, copy).catch(throwWithRemedy);
  const { old, reader } = found;
  // In this order, so that the catalog has all that an earlier writer has put into the archive.
  const claim = new Claim(parts, await currentNotes(parts), options.isLeading);
  const isKnown = copy !== null && idOf(copy.name, copy.text) === old?.id;
  const own = { catalog: parts.agent.catalog, hasState: statesInHistory(parts.node.history) };
  const claimant = { ...own, cluster, isKnown, notes: claim.notes };
  takeover.onRead(reader, claimant, options.store.place);
  checkOwner(reader, claimant);
  // Keys without a log may be all that has arrived of another archive, or all that is listed.
  if (old !== null && !isKnown && reader.newest === 0) await checkNoOwnRemains(reader.store);
  if (old === null && copy !== null) onLoss(`the object ${copy.name} is missing`);
  const isChanged = (copy !== null && !isKnown) || !isAsLeft(found, options.left);
  await options.compare(reader, claim.notes, isChanged);
  if (originOf(reader.manifest, claimant) === 'silent' && !takeover.hasExpired(readAt)) {
    await takeover.give(parts, reader);
    if (!options.isLeading() || parts.scope.isStopped)
      throw new Outdated('moved', 'this node no longer leads');
    return await takeOver(parts, options);
  }
  const ownership = await putBack(found, options);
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
  const loss = reader.damage ?? lossSince(found, options.left);
  if (loss !== null) onLoss(loss);
  let keys = old;
  if (keys === null || !keys.isFirst || keys.format < options.format || restarts) {
    const name = numbered('keys', restarts ? start : (old?.number ?? 0) + 1);
    keys = openKeys(name, nextKeys(old, options, random), options.keys);
    if (!(await ownership.add(name, encodeText(keys.text), isConditional))) throw Outdated.by(name);
  }
  const ownKeys: KeysCopy = { place: options.store.place, name: keys.name, text: keys.text };
  await claim.note({ keys: JSON.stringify(ownKeys), writer: cluster });
  const store = new OwnedStore(options.store, keys, ownership);
  const log = new LogWriter({ store, random, compress }, reader, isConditional ? null : end);
  if (restarts) await log.restart(start, reader.damage === null ? null : clock.calendar());
  // From here on, conditions keep the writers apart.
  if (isConditional && restarts) await claim.note({ reserved: String(start) });
  // An earlier object would let an earlier key open the archive. A later check tries again.
  if (old !== null && old.name !== keys.name)
    await store.remove(old.name).catch(nullIf(isExternal));
  // The spare also tells a reader the name of the keys, if the store does not list them.
  if (old?.name !== keys.name) await keepSpare(store, keys.name).catch(nullIf(isExternal));
  return { log, store };
}

/** Changes the notes, unless a later writer has. */
class Claim {
  notes: Notes;
  readonly #parts: Parts;
  readonly #isLeading: () => boolean;

  constructor(parts: Parts, notes: Notes, isLeading: () => boolean) {
    this.notes = notes;
    this.#parts = parts;
    this.#isLeading = isLeading;
  }

  async note(change: Notes): Promise<void> {
    const { notes } = this;
    if (Object.entries(change).every(([key, value]) => notes[key as keyof Notes] === value)) return;
    const revision = Number(notes.revision ?? 0);
    const changed = { ...change, revision: String(revision + 1) };
    // Whoever has read the notes of a later writer also knows that it no longer leads.
    const result = this.#isLeading()
      ? await this.#parts.table.change(claimed(changed, revision), STEP_MS)
      : null;
    if (result === null || result.rowsAffected === 0 || !this.#isLeading())
      throw new Outdated('moved', 'another node has become its writer');
    this.notes = { ...notes, ...changed };
  }
}

async function currentNotes({ agent, table }: Parts): Promise<Notes> {
  await agent.catchUp(STEP_MS);
  return readNotes(table);
}

/** Returns the keys with which this cluster last wrote, if that was to the same place. */
function copyIn(notes: Notes, { store }: Access): KeysCopy | null {
  const copy = keysIn(notes);
  return copy?.place === store.place ? copy : null;
}

/** Uploads the objects without which the archive could not be read. */
async function putBack(
  { old, reader, repairs }: RepairableArchive,
  { store, onLoss }: TakeOver,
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
