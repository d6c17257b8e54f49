import { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import { eraseVolumes } from '../../../cluster/catalog/dropped-volumes.ts';
import { metadataDatabaseOf } from '../../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../../cluster/catalog/records.ts';
import { configure } from '../../../cluster/catalog/transitions.ts';
import { droppedMetadataIn } from '../../../cluster/catalog/volume-rules.ts';
import { STEP_MS } from '../../../cluster/control/parts.ts';
import { reportRefusedCopy } from '../../../cluster/local/room-refusals.ts';
import { ARCHIVING_MS } from '../../../database/history/free-line.ts';
import { timeText } from '../../../database/history/moment.ts';
import { Pace } from '../../../database/history/pace.ts';
import { noData } from '../../../database/requests/no-data.ts';
import { changeSettings, NO_VOLUME_SETTINGS } from '../../../sqlite/request/volume-settings.ts';
import { parseAskedMoment } from '../../past/asked-moment.ts';
import type { VolumeRestores } from '../../past/restores.ts';
import { type ContentSize, NO_CONTENT } from '../../tables/content-size.ts';
import { checkVolume, whenSwitched } from '../../tables/databases.ts';
import type { FolderErasure } from '../own-folders/erasure.ts';
import type { VolumeSnapshots } from '../snapshots.ts';
import { acceptFiles } from './accept.ts';
import { checkClaimAllows, type GuardedRequest } from './claim-guard.ts';
import {
  checkCreatable,
  checkUploadFits,
  createVolume,
  type CreationParts,
  emptyRoot,
  type NewVolume,
  ownedBy,
  type VolumeOutcome,
} from './creation.ts';
import { awaitArchive, dropVolume } from './drop.ts';
import { entriesIn, imageOf, sizeOfImage, type VolumeImage } from './image.ts';
import {
  type DroppedVolume,
  inventoryOf,
  listDropped,
  listVolumes,
  type SeenVolume,
  type VolumeEntry,
  type VolumeInventory,
} from './listing.ts';
import { awaitSettingsFormat } from './settings-format.ts';
import {
  DECIDED_BY_RUN,
  isStoredUnderRun,
  mayHaveData,
  runPatchOf,
  storedPatchOf,
  type VolumeSettings,
  volumeSettingsOf,
} from './settings.ts';
import { findUnchangedFork } from './unchanged-fork.ts';

/** The parts of a node that manage volumes. */
export interface ManagementParts extends CreationParts {
  readonly snapshots: VolumeSnapshots;
  readonly restores: VolumeRestores;
  readonly erasure: FolderErasure;
}

/** Asks for a volume. An owner in `settings` gets all its files. */
export interface CreateRequest {
  readonly volume: string;
  readonly settings: Partial<VolumeSettings>;
  /** Null for an empty volume. */
  readonly source: NewVolume['entries'] | null;
  /** Without it, a source that does not fit is refused only on its way. */
  readonly size?: ContentSize;
  readonly signal?: AbortSignal;
}

/** Asks for a copy. By default, it has all of the original's settings except the claim. */
export interface ForkRequest extends Omit<CreateRequest, 'source' | 'size'> {
  readonly copy: string;
  readonly moment:
    | { readonly kind: 'now' }
    | { readonly kind: 'time'; readonly at: string }
    | { readonly kind: 'drop'; readonly id: GroupId | null };
}

/** Asks for a dropped volume. Without an `id`, that is the last one that had the name. */
export interface UndropRequest {
  readonly volume: string;
  readonly id: GroupId | null;
}

/** The outcome of a drop. `id` is null if the volume had no data of its own, and has no undo. */
export interface DropOutcome extends VolumeOutcome {
  readonly id: GroupId | null;
  /** For an unchanged fork: its original, and the time of the copied state in RFC 3339. */
  readonly copyOf?: { readonly volume: string; readonly at: string };
}

/** The outcome of an erasure. `ids` is empty if only excluded files were left. */
export interface EraseOutcome extends VolumeOutcome {
  readonly ids: readonly GroupId[];
}

const STAYS_ARCHIVED = 'The archive keeps its copy until --archive-retention has passed';

/**
 * Makes, changes and drops volumes. All methods throw a `QuorliteError`. Those that are given the
 * volume as it was `seen` fail with `moved` if it has changed since.
 */
export class VolumeManagement {
  readonly #parts: ManagementParts;

  constructor(parts: ManagementParts) {
    this.#parts = parts;
  }

  /** Reads this node's catalog, which may lag. */
  list(): VolumeEntry[] {
    return listVolumes(this.#parts.agent.catalog);
  }

  /** Reads this node's catalog, which may lag. */
  inventory(): VolumeInventory {
    return inventoryOf(this.#parts.agent.catalog);
  }

  /** Reads this node's catalog, which may lag. The latest drop comes first. */
  listDropped(): DroppedVolume[] {
    return listDropped(this.#parts);
  }

  /** Asks a majority. */
  async currentInventory(): Promise<VolumeInventory> {
    await this.#parts.agent.catchUp(STEP_MS);
    return this.inventory();
  }

  /** Asks a majority. Rejects for a volume that the archive has yet to bring back. */
  async find(name: string): Promise<VolumeEntry | null> {
    await this.#parts.agent.catchUp(STEP_MS);
    this.#parts.operations.checkNotPlanned(metadataDatabaseOf(name));
    return this.list().find(({ volume }) => volume === name) ?? null;
  }

  /** Refuses what `create` would refuse at its start, and changes nothing. */
  async check(volume: string, size: ContentSize = NO_CONTENT): Promise<void> {
    await this.#attempt('create', volume, async () => {
      // The creation first frees the space of an interrupted one.
      const leftover = await checkCreatable(this.#parts, volume);
      if (leftover === null) await checkUploadFits(this.#parts, size);
    });
  }

  /** Refuses a client's request that only Kubernetes may make. Asks a majority. */
  checkClaim(volume: string, request: GuardedRequest): Promise<void> {
    return this.#attempt(request === 'drop' ? 'drop' : 'change', volume, async () => {
      const claim = (await this.#folderOf(volume)).settings.attached?.claim;
      if (claim !== undefined) checkClaimAllows(volume, claim, request);
    });
  }

  create(request: CreateRequest): Promise<VolumeOutcome> {
    return this.#attempt('create', request.volume, () =>
      this.#create({ ...request, origin: 'client' }, NO_VOLUME_SETTINGS),
    );
  }

  fork(request: ForkRequest): Promise<VolumeOutcome> {
    const { clock, scope, snapshots } = this.#parts;
    const { volume, moment, signal = scope.signal } = request;
    const origin = moment.kind === 'drop' ? 'drop' : 'volume';
    const copy = async (
      image: VolumeImage,
      { settings, lineage }: DatabaseRecord,
      past?: NewVolume['past'],
    ): Promise<VolumeOutcome> => {
      const pace = new Pace(clock, signal);
      const clockMs = past?.clockMs ?? Math.floor(clock.calendar());
      const isPast = past !== undefined;
      const original = origin === 'drop' ? undefined : { volume, lineage, clockMs, isPast };
      const size = await sizeOfImage(image, pace);
      const wanted = { ...request, volume: request.copy, source: entriesIn(image, pace), size };
      const inherited = { ...volumeSettingsOf(settings), claim: null };
      return await this.#create({ ...wanted, origin, past, original }, inherited);
    };
    return this.#attempt('fork', volume, async () => {
      if (moment.kind === 'now') {
        await this.#folderOf(volume);
        using snapshot = await snapshots.take(volume, []);
        // The copy needs the version of any command that has started before the snapshot.
        return await copy(snapshot.image, await this.#folderOf(volume));
      }
      const target =
        moment.kind === 'time'
          ? { ...parseAskedMoment(moment.at, clock.calendar()), volume }
          : ({ kind: 'undo', volume, folder: await this.#dropped({ volume, ...moment }) } as const);
      return await snapshots.withMoment({ target, only: [], signal }, async (found) => {
        const { group } = found.metadata;
        // The user of a claim may read only its source, and no predecessor with the same name.
        if (request.settings.claim && group.lineage !== (await this.#folderOf(volume)).lineage)
          throw new QuorliteError('not-kept', 'another volume had the name then. Use a later time');
        const past = { group: group.id, clockMs: found.clockMs, isUndo: moment.kind === 'drop' };
        return await copy(await imageOf(this.#parts, found), group, past);
      });
    });
  }

  /** The table of settings says when each change takes effect. */
  set(volume: string, change: Partial<VolumeSettings>, seen?: SeenVolume): Promise<void> {
    const { agent, table } = this.#parts;
    return this.#attempt('change', volume, async () => {
      await this.#parts.node.writeBarrier.pass(STEP_MS);
      await awaitSettingsFormat(this.#parts, change);
      for (;;) {
        const folder = await this.#folderOf(volume);
        checkUnchanged(folder, seen);
        const isAttached = folder.settings.attached !== undefined;
        if (!isAttached && !isStoredUnderRun(change))
          throw new QuorliteError('invalid-request', DECIDED_BY_RUN);
        const former = volumeSettingsOf(folder.settings);
        const patch = isAttached ? storedPatchOf(former, change) : runPatchOf(change);
        const { rows } = await table.change(configure(folder, patch, false), STEP_MS);
        if (rows.length > 0) return await agent.tryCatchUp(STEP_MS);
      }
    });
  }

  /** `isForced` lets it do without an undo. It never takes the volume from its holder. */
  drop(volume: string, isForced: boolean, seen?: SeenVolume): Promise<DropOutcome> {
    return this.#attempt('drop', volume, async () => {
      const folder = await this.#folderOf(volume);
      checkUnchanged(folder, seen);
      const hasData = mayHaveData(folder.settings.attached);
      const unchanged = hasData ? await findUnchangedFork(this.#parts, folder) : null;
      const drop = { volume, metadata: folder, isForced, unchanged };
      const warnings = await dropVolume(this.#parts, drop);
      if (unchanged !== null) {
        const copyOf = { volume: unchanged.fork.volume, at: timeText(unchanged.fork.clockMs) };
        const fields = { volume, original: copyOf.volume, at: copyOf.at };
        this.#parts.logger.info?.('Dropped an unchanged fork, which keeps no undo', fields);
        return { id: null, copyOf, warnings };
      }
      for (const warning of warnings) this.#parts.logger.warn?.(warning);
      this.#parts.logger.info?.('Dropped a volume', { volume, id: folder.id });
      return { id: hasData ? folder.id : null, warnings };
    });
  }

  /** Makes all nodes delete a dropped volume. Without an `id`, it takes all that had the name. */
  erase({ volume, id }: UndropRequest): Promise<EraseOutcome> {
    const { agent, table, node, logger, erasure } = this.#parts;
    return this.#attempt('erase', volume, async () => {
      await agent.catchUp(STEP_MS);
      await whenSwitched(this.#parts, volume);
      const dropped = droppedMetadataIn(agent.catalog).filter(
        (one) => one.settings.volume === volume && (id ?? one.id) === one.id,
      );
      const orders = id === null ? erasure.orders(volume) : [];
      if (dropped.length === 0 && id === null && (await erasure.isNeeded(volume))) {
        await node.writeBarrier.pass(STEP_MS);
        await table.change(orders, STEP_MS);
        return { ids: [], warnings: [] };
      }
      if (dropped.length === 0 && id === null && agent.named.has(metadataDatabaseOf(volume)))
        throw new QuorliteError('invalid-request', 'it is not dropped. Drop it first');
      if (dropped.length === 0) throw notDropped();
      const isRecent = dropped.some(
        (one) => !node.clock.isOlder(Number(one.endedMs), ARCHIVING_MS),
      );
      await node.writeBarrier.pass(STEP_MS);
      if (isRecent) await awaitArchive(this.#parts);
      const changes = [...orders, ...eraseVolumes(agent.catalog, dropped)];
      const { rowsAffected } = await table.change(changes, STEP_MS);
      if (rowsAffected === 0)
        throw new QuorliteError('moved', 'another request erases it, or brings it back. Try again');
      await agent.tryCatchUp(STEP_MS);
      logger.info?.('Erased a dropped volume', { volume });
      return {
        ids: dropped.map((one) => one.id),
        warnings: node.isArchived ? [STAYS_ARCHIVED] : [],
      };
    });
  }

  /** Brings a volume back with its settings and its history. */
  undrop(request: UndropRequest): Promise<VolumeOutcome> {
    const { agent, restores } = this.#parts;
    const { volume } = request;
    return this.#attempt('bring back', volume, async () => {
      const folder = await this.#dropped(request);
      if (agent.named.has(metadataDatabaseOf(volume)))
        throw new QuorliteError(
          'name-taken',
          'another volume has its name now. Drop that one, or add: --as OTHER-NAME',
        );
      const { warnings } = await restores.undrop(volume, folder);
      return { warnings };
    });
  }

  /** Lets programs have the files of a left-out volume as they are, and stores that as a loss. */
  accept(volume: string): Promise<VolumeOutcome> {
    return this.#attempt('accept the files of', volume, async () => {
      const warnings = await acceptFiles(this.#parts, await this.#folderOf(volume));
      this.#parts.logger.info?.('Accepted the files of a left-out volume', { volume });
      return { warnings };
    });
  }

  async #create(
    request: CreateRequest & Pick<NewVolume, 'origin' | 'past' | 'original'>,
    defaults: VolumeSettings,
  ): Promise<VolumeOutcome> {
    const { clock, scope } = this.#parts;
    const { volume, source, origin, past, original } = request;
    const { size = NO_CONTENT, signal = scope.signal } = request;
    const settings = changeSettings(defaults, request.settings);
    await awaitSettingsFormat(this.#parts, settings);
    const entries = ownedBy(
      request.settings.owner ?? null,
      source ?? [emptyRoot(clock.calendar())],
    );
    const wanted = { volume, settings, entries, origin, past, original, size, signal };
    const outcome = await createVolume(this.#parts, wanted);
    this.#parts.logger.info?.('Created a volume', { volume });
    return outcome;
  }

  async #folderOf(volume: string): Promise<DatabaseRecord> {
    const { agent, operations } = this.#parts;
    await agent.catchUp(STEP_MS);
    await whenSwitched(this.#parts, volume);
    checkVolume(agent, volume);
    return operations.get(metadataDatabaseOf(volume)).record;
  }

  async #dropped({ volume, id }: UndropRequest): Promise<GroupId> {
    await this.#parts.agent.catchUp(STEP_MS);
    await whenSwitched(this.#parts, volume);
    const found = listDropped(this.#parts).find(
      (one) => one.volume === volume && (id === null || one.id === id),
    );
    if (found !== undefined) return found.id;
    throw notDropped();
  }

  /** Makes a failure say what was tried. */
  async #attempt<T>(verb: string, volume: string, work: () => Promise<T>): Promise<T> {
    const attempt = `${verb} the volume ${volume.slice(0, 64)}`;
    try {
      if (this.#parts.node.isWitness) throw noData(null);
      await this.#parts.attachments.checkFit(attempt);
      return await work();
    } catch (cause) {
      reportRefusedCopy(this.#parts.logger, { subject: volume, attempt }, cause);
      if (!(cause instanceof QuorliteError) || cause.message.startsWith('Cannot ')) throw cause;
      throw new QuorliteError(cause.code, `Cannot ${attempt}: ${cause.message}`, { cause });
    }
  }
}

function checkUnchanged({ id, stored }: DatabaseRecord, seen: SeenVolume | undefined): void {
  if (seen === undefined || (seen.id === id && seen.stored === stored)) return;
  throw new QuorliteError('moved', 'another request has changed it meanwhile. Try again');
}

function notDropped(): QuorliteError {
  const text = 'the cluster keeps no such dropped volume. See: quorlite volume list --dropped';
  return new QuorliteError('not-kept', text);
}
