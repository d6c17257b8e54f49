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
import { type Access, EncryptedStore, NUMBER_MAX, numbered, numberOf } from './encrypted-store.ts';
import { idOf, isAlteredKeys, type Keys, nextKeys, openKeys } from './keys.ts';
import { LogWriter, Outdated } from './log-writer.ts';
import type { Compress } from './objects.ts';
import { checkOwner, originOf } from './owner.ts';
import { Reader } from './reader.ts';
import { keepSpare, mayBeDamagedKeys, openWithSpares } from './spares.ts';
import type { TakeoverNotice } from './takeover-notice.ts';

/** How many numbers one restart reserves. A writer that has used them restarts again. */
const RESERVED_NUMBERS = 200_000;

/** The object with which a writer tests its store. */
const PROBE = 'probe/conditional';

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
  /** Rejects if the archive has something that the cluster lacks. */
  readonly compare: (reader: Reader, notes: Notes) => Promise<void>;
}

/** Reads the archive, and repairs its log. @throws {QuorliteError} `wrong-cluster` if not ours */
export async function takeOver(parts: Parts, options: TakeOver): Promise<LogWriter> {
  const { random, clock } = parts;
  const { cluster, compress, onLoss, takeover } = options;
  const readAt = clock.now();
  const plain = new EncryptedStore(options.store, null);
  const copy = copyIn(await currentNotes(parts), options);
  if (copy !== null) await putKeysBack(plain, copy, onLoss);
  const { old, reader } = await readRepaired(plain, options);
  // In this order, so that the catalog has all that an earlier writer has put into the archive.
  const claim = new Claim(parts, await currentNotes(parts), options.isLeading);
  const isKnown = copy !== null && idOf(copy.name, copy.text) === old?.id;
  const own = { catalog: parts.agent.catalog, hasState: statesInHistory(parts.node.history) };
  const claimant = { ...own, cluster, isKnown, notes: claim.notes };
  takeover.onRead(reader, claimant, options.store.place);
  checkOwner(reader, claimant);
  await options.compare(reader, claim.notes);
  if (originOf(reader.manifest, claimant) === 'silent' && !takeover.hasExpired(readAt)) {
    await takeover.give(parts, reader);
    if (!options.isLeading() || parts.scope.isStopped)
      throw new Outdated('moved', 'this node no longer leads');
    return await takeOver(parts, options);
  }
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
  if (reader.damage !== null) onLoss(reader.damage);
  let keys = old;
  if (keys === null || !keys.isFirst || keys.format < options.format || restarts) {
    const name = numbered('keys', restarts ? start : (old?.number ?? 0) + 1);
    keys = openKeys(name, nextKeys(old, options, random), options.keys);
    if (!(await plain.add(name, encodeText(keys.text), isConditional))) throw Outdated.by(name);
  }
  const ownKeys: KeysCopy = { place: options.store.place, name: keys.name, text: keys.text };
  await claim.note({ keys: JSON.stringify(ownKeys), writer: cluster });
  const output = { store: new EncryptedStore(options.store, keys), random, compress };
  const log = new LogWriter(output, reader, isConditional ? null : end);
  if (restarts) await log.restart(start, reader.damage === null ? null : clock.calendar());
  // From here on, conditions keep the writers apart.
  if (isConditional && restarts) await claim.note({ reserved: String(start) });
  // An earlier object would let an earlier key open the archive. A later check tries again.
  if (old !== null && old.name !== keys.name)
    await plain.remove(old.name).catch(nullIf(isExternal));
  if (old?.isFirst === false) await keepSpare(output.store, keys.name).catch(nullIf(isExternal));
  return log;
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

/** Uploads the keys again if they are altered, or lost while objects remain that they open. */
async function putKeysBack(
  plain: EncryptedStore,
  { name, text }: KeysCopy,
  onLoss: TakeOver['onLoss'],
): Promise<void> {
  const newest = await plain.newestKeys();
  if (newest?.name === name && isAlteredKeys(name, text, newest.text)) {
    onLoss(`the object ${name} is truncated or altered`);
    return plain.put(name, encodeText(text));
  }
  if (newest !== null && numberOf(newest.name) >= numberOf(name)) return;
  if (newest !== null && idOf(newest.name, newest.text) !== idOf(name, text)) return;
  onLoss(`the object ${name} is missing`);
  if (await plain.hasLog()) await plain.put(name, encodeText(text));
}

/** The keys of an archive, or null if it is empty, and its log. */
interface Found {
  readonly old: Keys | null;
  readonly reader: Reader;
}

/** Reads the archive. If that needs the spares, it puts their objects back. */
async function readRepaired(plain: EncryptedStore, options: TakeOver): Promise<Found> {
  const found = await read(plain, options).catch(nullIf(mayBeDamagedKeys));
  if (found?.reader.damage === null) return found;
  const opened = await openWithSpares(options);
  // Log objects that the spares do not open may be those of another archive, which needs its keys.
  const spared = opened?.reader.damage === null ? opened : null;
  // An object may also seem to be missing because the previous writer has just deleted it.
  const again = await read(plain, options).catch(nullIf(mayBeDamagedKeys));
  if (again !== null && (again.reader.damage === null || spared === null)) return again;
  for (const [name, bytes] of spared?.spares ?? []) {
    options.onLoss(`the object ${name} is missing or altered`);
    await plain.put(name, bytes);
  }
  return read(plain, options);
}

async function read(plain: EncryptedStore, access: Access): Promise<Found> {
  const old = await plain.readKeys(access.keys);
  const store = new EncryptedStore(access.store, old);
  return { old, reader: old === null ? new Reader(store) : await Reader.open(store) };
}

async function obeysConditions(store: EncryptedStore): Promise<boolean> {
  const bytes = encodeText('quorlite tests with this object whether an upload can replace it\n');
  const first = await store.create(PROBE, bytes);
  return (first === 'created' ? await store.create(PROBE, bytes) : first) === 'exists';
}
