/**
 * Makes an attached volume. Its metadata database is marked as unfinished until a majority has all
 * files, and no node mounts such a volume. Each attempt has a database of its own: it drops what an
 * earlier one has left, which then can neither write nor finish.
 */

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { loggerOfWarnings } from '../../../base/pure/logger.ts';
import { abortable } from '../../../base/system/abortable.ts';
import { isOperational } from '../../../base/system/failures.ts';
import { holdingOf } from '../../../cluster/catalog/holdings.ts';
import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../../cluster/catalog/records.ts';
import { abort } from '../../../cluster/catalog/transitions.ts';
import { volumeOfOperation } from '../../../cluster/catalog/volume-rules.ts';
import { finishCreation } from '../../../cluster/catalog/volume-tenures.ts';
import type { CopyRoom } from '../../../cluster/control/copy-room.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import { createDatabase } from '../../../cluster/databases/create.ts';
import type { ForkedPast } from '../../../database/history/past-floor.ts';
import type { StoredFork } from '../../../sqlite/request/database-settings.ts';
import { MODE } from '../../core/inode.ts';
import { type Notice, ROOT } from '../../core/protocol.ts';
import { NO_XATTRS } from '../../core/xattrs.ts';
import { MoveIn, type MoveInSource } from '../../store/move-in.ts';
import { type ContentSize, copySizeOf } from '../../tables/content-size.ts';
import { VOLUME_SETTINGS, whenSwitched } from '../../tables/databases.ts';
import type { VolumeParts } from '../../tables/group.ts';
import type { SourceEntry } from '../../tables/local-folder.ts';
import { bytesOfName } from '../../tables/metadata-schema.ts';
import type { Attachments } from '../tenures/attachments.ts';
import { dropVolume } from './drop.ts';
import { FilesDigest } from './files-digest.ts';
import { checkVolumeName, storedFormOf, type VolumeSettings } from './settings.ts';

/** The parts of a node that make volumes. */
export type CreationParts = VolumeParts & { readonly attachments: Attachments };

/** What to make. */
export interface NewVolume {
  readonly volume: string;
  readonly settings: VolumeSettings;
  readonly entries: MoveInSource['entries'];
  readonly origin: keyof typeof ALTERNATIVES;
  /** The expected size of the entries. */
  readonly size: ContentSize;
  /** The earlier moment that the entries are of. */
  readonly past?: ForkedPast | undefined;
  /** The volume that the entries are of, unless that was dropped. */
  readonly original?: Omit<StoredFork, 'names' | 'contents'> | undefined;
  readonly signal: AbortSignal;
}

/** What an operator should know of a request that has succeeded. */
export interface VolumeOutcome {
  /** After a check: the latest version of uploads that the node reads. */
  readonly uploadVersion?: number;
  readonly warnings: readonly string[];
  /** How many damaged files a copy lacks, if any. */
  readonly omitted?: number;
}

/** What works without room for a copy, by where its files come from. */
const ALTERNATIVES = {
  client: 'To use the space of the history instead, mount an empty volume, and copy the files in',
  volume: '"quorlite volume export" writes the files to another disk instead',
  drop: 'Under its own name, the volume needs no second copy of its large files',
};

/** A copy that exceeds its expected size claims at most this much ahead. */
const AHEAD_BYTES = 16_777_216;

/** Every report and every scrape of the metrics visits all volumes. */
const VOLUMES_MAX = 256;

/** Makes the volume, or leaves nothing of it. @throws {QuorliteError} */
export async function createVolume(
  parts: CreationParts,
  wanted: NewVolume,
): Promise<VolumeOutcome> {
  const { agent, scope, table } = parts;
  const { volume, original, settings } = wanted;
  const leftover = await checkCreatable(parts, volume);
  if (leftover !== null) await dropUnfinished(parts, volume, leftover);
  using room = openRoom(parts, wanted);
  await room.require(copySizeOf(wanted.size));
  const metadata = await createMetadata(parts, wanted);
  try {
    const signal = AbortSignal.any([wanted.signal, room.signal]);
    const digest = new FilesDigest(Boolean(settings.claim));
    const entries = original ? digest.watch(wanted.entries) : wanted.entries;
    const outcome = await fill(parts, { metadata, room }, { ...wanted, entries, signal });
    await room.confirm();
    const fork = original ? { ...original, names: digest.names, contents: digest.contents } : null;
    const { rows } = await table.change(finishCreation(metadata.id, fork), STEP_MS);
    if (rows.length === 0) throw overtaken();
    await agent.tryCatchUp(STEP_MS);
    return outcome;
  } catch (error) {
    await dropUnfinished(parts, volume, metadata).catch(scope.tolerate(isOperational));
    throw error;
  }
}

/** @throws {QuorliteError} `disk-full` if a client's folder of that size would not fit */
export async function checkUploadFits(parts: CreationParts, size: ContentSize): Promise<void> {
  using room = openRoom(parts, { origin: 'client' });
  await room.require(copySizeOf(size));
  await room.confirm();
}

/** Returns the metadata that an interrupted creation has left, or null. @throws {QuorliteError} */
export async function checkCreatable(
  parts: CreationParts,
  volume: string,
): Promise<DatabaseRecord | null> {
  const { agent } = parts;
  checkVolumeName(volume);
  await agent.catchUp(STEP_MS);
  await whenSwitched(parts, volume);
  const metadata = agent.named.get(metadataDatabaseOf(volume))?.record;
  if (metadata?.settings.volume === undefined) {
    if (agent.catalog.attached.size < VOLUMES_MAX) return null;
    throw new QuorliteError('too-large', `a cluster has at most ${VOLUMES_MAX}. Drop one first`);
  }
  if (metadata.settings.attached?.unfinished !== true)
    throw new QuorliteError('name-taken', `the volume ${volume} exists already`);
  const { node } = holdingOf(agent.catalog, volume);
  if (node === null) return metadata;
  throw new QuorliteError(
    'unavailable',
    `node ${node} is still creating ${volume}. Try again later`,
  );
}

/** Returns the top directory of an empty volume. It belongs to the node's user. */
export function emptyRoot(nowMs: number): SourceEntry {
  const nowNs = BigInt(Math.floor(nowMs)) * 1_000_000n;
  return {
    path: '',
    attributes: {
      ino: ROOT,
      mode: MODE.directory | 0o755,
      uid: process.geteuid?.() ?? 0,
      gid: process.getegid?.() ?? 0,
      links: 2,
      size: 0,
      device: 0,
      atimeNs: nowNs,
      mtimeNs: nowNs,
      ctimeNs: nowNs,
      target: null,
    },
    xattrs: NO_XATTRS,
    identity: null,
    isDatabase: false,
    isSqlite: false,
    read: async function* read() {},
  };
}

/** Gives all entries another owner, if there is one. As `chown` does, it clears set-id bits. */
export async function* ownedBy(
  owner: VolumeSettings['owner'],
  entries: AsyncIterable<SourceEntry> | Iterable<SourceEntry>,
): AsyncIterable<SourceEntry> {
  for await (const entry of entries) {
    let { mode } = entry.attributes;
    if (owner !== null && (mode & MODE.type) === MODE.file) mode &= ~(MODE.setUser | MODE.setGroup);
    yield { ...entry, attributes: { ...entry.attributes, ...owner, mode } };
  }
}

/** First ends the copies of SQLite files that are on their way, which would prevent the drop. */
async function dropUnfinished(
  parts: CreationParts,
  volume: string,
  metadata: DatabaseRecord,
): Promise<void> {
  const { agent, table } = parts;
  await agent.catchUp(STEP_MS);
  const { catalog } = agent;
  const copies = catalog.operations.filter((one) => volumeOfOperation(catalog, one) === volume);
  // Without this metadata, the copies are those of a later attempt.
  if (copies.length > 0 && catalog.databases.has(metadata.id)) {
    for (const { made } of copies)
      if (made !== null) await table.change(abort(made, true), STEP_MS);
    await agent.catchUp(STEP_MS);
    await whenSwitched(parts, volume);
  }
  await dropVolume(parts, { volume, metadata, isForced: true, unchanged: null });
}

function openRoom(
  { operations }: CreationParts,
  { origin, past }: Pick<NewVolume, 'origin' | 'past'>,
): CopyRoom {
  const alternative = ALTERNATIVES[origin];
  return operations.rooms.open({ volumeFloorBytes: FREE_BYTES.growth, past, alternative });
}

async function createMetadata(parts: CreationParts, wanted: NewVolume): Promise<DatabaseRecord> {
  const { volume } = wanted;
  const stored = storedFormOf(wanted.settings);
  const settings = {
    ...VOLUME_SETTINGS,
    volume,
    localUsers: false,
    ...stored,
    attached: {
      ...stored.attached,
      unfinished: true,
    },
  } as const;
  const creation = { like: null, settings, timeoutMs: STEP_MS };
  return await createDatabase(parts, metadataDatabaseOf(volume), creation);
}

async function fill(
  { attachments, clock }: CreationParts,
  { metadata, room }: { readonly metadata: DatabaseRecord; readonly room: CopyRoom },
  { volume, entries, origin, size, signal }: NewVolume,
): Promise<VolumeOutcome> {
  const warnings: string[] = [];
  const logger = loggerOfWarnings((text) => warnings.push(text));
  const onNotice = ({ path, subject }: Notice): void => {
    const name = bytesOfName(path).toString();
    warnings.push(`${name} is ${subject}. See: quorlite help file-system.md`);
  };
  await using attachment = await attachments.attach(volume, { signal, onNotice, isCreating: true });
  const { store } = attachment;
  if (store.metadata.id !== metadata.id) throw overtaken();
  signal.addEventListener('abort', () => store.close(signal.reason), { signal: store.ended });
  signal.throwIfAborted();
  const source = {
    folder: {
      path: volume,
      hostNames: null,
      accessOf: () => Promise.resolve(null),
      // An attached volume can be mounted anywhere, so no path of a machine is known to be in it.
      relativeOf: () => null,
    },
    entries,
    fingerprint: null,
    driven: new Map(),
    applications: [],
    claim: async (bytes: number): Promise<void> => {
      if (bytes > room.bytes)
        await room.require({ ...copySizeOf(size), bytes: bytes + Math.min(bytes, AHEAD_BYTES) });
    },
  };
  const moving = new MoveIn(store, source, { clock, logger });
  try {
    // A client that has stalled must not keep a refused copy on the disks.
    await abortable(() => moving.run(), origin === 'client' ? room.signal : null);
  } catch (cause) {
    if (!attachment.over.aborted || signal.aborted) throw cause;
    const text = `this node has lost the volume (${messageOf(cause)}). Try again`;
    throw new QuorliteError('moved', text, { cause });
  }
  const { omitted } = moving;
  return { warnings, ...(omitted > 0 && { omitted }) };
}

function overtaken(): QuorliteError {
  return new QuorliteError('name-taken', 'another request has dropped or created it meanwhile');
}
