/**
 * Reads all databases of a volume at one moment, on any node with data. It takes a snapshot of
 * each, and then checks that none has changed since. The active node holds its commits back
 * meanwhile, so that this succeeds under load; nothing but success depends on that.
 */

import { must } from '../../base/pure/assert.ts';
import { NO_BYTES } from '../../base/pure/bytes.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { isOperational } from '../../base/system/failures.ts';
import { within } from '../../base/system/waiting.ts';
import { holdingOf } from '../../cluster/catalog/holdings.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import { STEP_MS } from '../../cluster/control/parts.ts';
import { Peers } from '../../cluster/control/peers.ts';
import { Tenure } from '../../cluster/control/tenure.ts';
import { Admission } from '../../cluster/history/admission.ts';
import type { BlobPin } from '../../database/blobs/pins.ts';
import { Pace } from '../../database/history/pace.ts';
import type { PageConnection } from '../../database/pages/page-connection.ts';
import { noData } from '../../database/requests/no-data.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { DamagedPage } from '../../sqlite/pages/base-file.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { askedText, parseAskedMoment } from '../past/asked-moment.ts';
import { momentFromHistory, type PastRecord, type VolumeTarget } from '../past/from-history.ts';
import { blobsIn, extentsIn, filesIn } from '../past/metadata-files.ts';
import type { MetadataPages } from '../past/metadata-sql.ts';
import type { VolumeMoment } from '../past/moment.ts';
import { redoIn, withRedo } from '../past/redo-pages.ts';
import {
  metadataPagesOf,
  pagesOf,
  piecesOf,
  piecesOfExtents,
  piecesOfMoment,
  type SnapshotDatabase,
} from '../past/snapshot-bytes.ts';
import type { VolumeStore } from '../store/store.ts';
import { checkVolume, recordsOf, whenSwitched } from '../tables/databases.ts';
import type { BlobReader } from '../tables/extent-contents.ts';
import type { VolumeParts } from '../tables/group.ts';
import { checkUse } from '../tables/left-out.ts';
import { findRedo, type Redo } from '../tables/redo.ts';
import type { VolumePath } from '../tables/volume-path.ts';
import type { VolumeImage } from './manage/image.ts';

/** A volume at one moment. Use either `pieces` or `image`. */
export interface VolumeSnapshot extends Disposable {
  readonly pieces: AsyncIterable<Uint8Array>;
  readonly image: VolumeImage;
}

/** Asks for a volume at a time or a log index. */
export interface PastRequest {
  readonly volume: string;
  readonly at: string;
  readonly only: VolumePath;
  readonly signal: AbortSignal;
}

/** Asks the active node to send nothing for this long. 0 ends an earlier pause. */
interface Pause {
  readonly volume: string;
  readonly ms: number;
  /** Asks for a flush of the mappings instead. */
  readonly flushes?: true;
}

/** A snapshot whose pin still keeps all blobs. */
type WideSnapshot = VolumeSnapshot & { readonly pin: BlobPin; readonly pinned: readonly Pinned[] };

/** What a snapshot covers. An attempt adds to `lost` the databases that stay damaged. */
interface SnapshotPart {
  readonly only: VolumePath;
  readonly lost: Set<GroupId>;
}

type NamedDatabase = readonly [token: DatabaseToken, name: string, group: GroupId, begins: Index];

interface Pinned {
  readonly token: DatabaseToken;
  readonly group: GroupId;
  readonly begins: Index;
  readonly connection: PageConnection;
  pageCount: number;
  /** Its part of a joint batch, which the database may lack. */
  redo: Redo | null;
}

/** The application waits at most this long for a node that has died during its snapshot. */
const PAUSE_MS = 3000;

const ATTEMPTS_MAX = 10;

/** The active node answers so if a flush takes longer than `FLUSH_MS`, and is asked again. */
const STILL_FLUSHING = Uint8Array.of(1);
const FLUSH_MS = 3000;

/** Takes snapshots of volumes, and pauses this node's stores for those of other nodes. */
export class VolumeSnapshots {
  readonly #parts: VolumeParts;
  readonly #stores: ReadonlyMap<string, VolumeStore>;
  readonly #peers: Peers<Pause>;
  readonly #admission = new Admission();

  /** `stores` has the stores that are open on this node, by volume. */
  constructor(parts: VolumeParts, stores: ReadonlyMap<string, VolumeStore>) {
    this.#parts = parts;
    this.#stores = stores;
    this.#peers = new Peers(parts.node, TOPIC.volumePause, (pause) => this.#onPause(pause));
  }

  /**
   * The snapshot lacks each SQLite file that is damaged here, and that no node repairs in time.
   *
   * @throws {QuorliteError} `unknown-database` if there is no such volume; `unavailable`;
   *   `invalid-request` for the whole of a left-out volume. Its parts can be read, for a rescue
   */
  async take(volume: string, only: VolumePath): Promise<VolumeSnapshot> {
    if (this.#parts.node.isWitness) throw noData(null);
    await this.flushMappings(volume);
    const lost = new Set<GroupId>();
    const suspected = new Set<GroupId>();
    for (;;) {
      using stack = new CleanupStack();
      const snapshot = stack.use(await this.#takeSteady(volume, { only, lost }));
      addRedo(snapshot.pinned);
      const damaged = await this.#prepare(snapshot, only);
      if (damaged === null) {
        stack.move();
        return snapshot;
      }
      // The failed read has begun a repair, for which the next attempt waits.
      if (suspected.has(damaged)) lost.add(damaged);
      suspected.add(damaged);
    }
  }

  /** Resolves when a majority has the stores into the volume's mappings. @throws `unavailable` */
  async flushMappings(volume: string): Promise<void> {
    await this.#parts.agent.catchUp(STEP_MS);
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      const answer = await this.#askHolder({ volume, ms: 0, flushes: true });
      if (answer === null)
        this.#parts.scope.logger.warn?.(
          'The active node does not answer, so a copy of its volume may lack the last changes',
          { volume },
        );
      if (answer?.length !== STILL_FLUSHING.length) return;
    }
    throw new QuorliteError(
      'unavailable',
      `Cannot read the volume ${volume}: its memory-mapped files are not saved yet. Try again`,
    );
  }

  async #takeSteady(volume: string, part: SnapshotPart): Promise<WideSnapshot> {
    // The first attempt wakes the databases, and is enough for a quiet application.
    let snapshot = await this.#attempt(volume, part);
    for (let attempts = 1; snapshot === null && attempts < ATTEMPTS_MAX; attempts++) {
      await this.#askHolder({ volume, ms: PAUSE_MS });
      try {
        snapshot = await this.#attempt(volume, part);
      } finally {
        await this.#askHolder({ volume, ms: 0 });
      }
    }
    if (snapshot !== null) return snapshot;
    throw new QuorliteError(
      'unavailable',
      `Cannot read the volume ${volume} at one moment: it keeps changing. Try again`,
    );
  }

  /** Passes an earlier moment from this node's history to `use`. @throws {QuorliteError} */
  async withPast(
    { volume, at, only, signal }: PastRequest,
    use: (pieces: AsyncIterable<Uint8Array>) => Promise<void>,
  ): Promise<void> {
    const { clock } = this.#parts;
    const target = { ...parseAskedMoment(at, clock.calendar()), volume };
    await this.withMoment({ target, only, signal }, (moment) => use(piecesOfMoment(moment)));
  }

  /** Like `withPast`, for a caller that reads the moment itself. */
  withMoment<T>(
    { target, only, signal }: Pick<PastRequest, 'only' | 'signal'> & { target: VolumeTarget },
    use: (moment: VolumeMoment<PastRecord>) => Promise<T>,
  ): Promise<T> {
    const { node } = this.#parts;
    const { volume } = target;
    const at = target.kind === 'undo' ? 'its end' : askedText(target);
    const explain = (cause: unknown): never => {
      const { code, message } = QuorliteError.from(cause, 'disk');
      const text = `Cannot read the volume ${volume} as of ${at} on node ${node.id}`;
      throw new QuorliteError(code, `${text}: ${message}`, { cause });
    };
    return this.#admission.run(signal, async () => {
      const part = { kind: 'copy', only } as const;
      using moment = await momentFromHistory({ ...this.#parts, signal }, target, part).catch(
        explain,
      );
      return await use(moment);
    });
  }

  /**
   * Narrows the pin, and reads the SQLite files once, because a part that has begun cannot be taken
   * back. Returns the first damaged one, or null. The application's pause is over by now.
   */
  async #prepare({ pin, pinned, image }: WideSnapshot, only: VolumePath): Promise<GroupId | null> {
    const pace = new Pace(this.#parts.clock, this.#parts.scope.signal);
    await pin.keepOnly(blobsIn(image.metadata, only), pace);
    for (const one of wantedOf(pinned, only).slice(1))
      try {
        for (const _ of pagesOf(databaseOf(one))) if (pace.isDue) await pace.pause();
      } catch (error) {
        if (!(error instanceof DamagedPage)) throw error;
        return one.group;
      }
    return null;
  }

  #isDamaged(group: GroupId): boolean {
    return this.#parts.node.host.groups.replica(group)?.damaged === true;
  }

  async #attempt(volume: string, { only, lost }: SnapshotPart): Promise<WideSnapshot | null> {
    const names = await this.#namesOf(volume, only);
    const tenure = new Tenure(this.#parts, 0);
    const readable = names.filter(([, , group]) => !lost.has(group));
    const pinned: Pinned[] = readable.map(([token, name, group, begins]) => ({
      token,
      group,
      begins,
      connection: tenure.connect(name, () => {}),
      pageCount: 0,
      redo: null,
    }));
    const blobs = this.#parts.node.blobs.ofVolume(volume);
    const pin = blobs.pins.pin();
    const release = (): void => {
      pin[Symbol.dispose]();
      for (const { connection } of pinned) connection.release();
    };
    let isSteady = false;
    try {
      await renew(pinned);
      isSteady =
        (await renew(pinned)) && String(await this.#namesOf(volume, only)) === String(names);
    } catch (error) {
      const damaged = pinned.slice(1).filter(({ group }) => this.#isDamaged(group));
      for (const { group } of damaged) lost.add(group);
      // With that code, a file was deleted or renamed meanwhile.
      if (damaged.length === 0 && !hasCode(error, 'unknown-database')) throw error;
    } finally {
      if (!isSteady) release();
    }
    if (!isSteady) return null;
    const pieces = piecesUnder(only, pinned, blobs);
    return { pieces, pin, pinned, image: imageOfPinned(pinned, blobs), [Symbol.dispose]: release };
  }

  async #namesOf(volume: string, only: VolumePath): Promise<NamedDatabase[]> {
    const { agent, operations } = this.#parts;
    await agent.catchUp(STEP_MS);
    await whenSwitched(this.#parts, volume);
    checkVolume(agent, volume);
    const metadata = operations.get(metadataDatabaseOf(volume)).record;
    checkUse(agent.catalog, metadata, { kind: 'copy', only });
    const records = [['', metadata] as const, ...recordsOf(agent.catalog, volume)];
    return records.map(([token, { name, id, begins }]) => [token, String(name), id, begins]);
  }

  /** Returns null if the holder does not answer. It is then about to lose its tenure. */
  async #askHolder(pause: Pause): Promise<Uint8Array | null> {
    const { agent, node, scope } = this.#parts;
    const holder = holdingOf(agent.catalog, pause.volume).node;
    if (holder === null) return NO_BYTES;
    if (holder === node.id) return await this.#onPause(pause);
    const timeoutMs = PAUSE_MS + (pause.flushes ? FLUSH_MS : 0);
    return await this.#peers.ask(holder, pause, { timeoutMs }).catch(scope.tolerate(isOperational));
  }

  async #onPause({ volume, ms, flushes }: Pause): Promise<Uint8Array> {
    const store = this.#stores.get(volume);
    if (store !== undefined && flushes) {
      // A flush fails only with its tenure, and the volume is then as after a failover.
      const ended = Promise.allSettled([store.flushMappings()]);
      const outcome = await within(this.#parts.clock, FLUSH_MS, ended);
      return outcome === undefined ? STILL_FLUSHING : NO_BYTES;
    }
    await store?.pause(Math.min(ms, PAUSE_MS));
    return NO_BYTES;
  }
}

/** Takes a new snapshot of each database. Returns whether all are as before. */
async function renew(pinned: readonly Pinned[]): Promise<boolean> {
  let isSame = true;
  for (const one of pinned) {
    const { content, pageCount } = await one.connection.begin(STEP_MS);
    one.pageCount = pageCount;
    isSame &&= content === 'same';
  }
  return isSame;
}

/** Completes a joint batch that is on its way, or whose tenure has ended. */
function addRedo(pinned: readonly Pinned[]): void {
  const metadata = must(pinned[0], () => 'The snapshot lacks the folder');
  const batch = redoIn(metadataOf(pinned));
  for (const file of pinned) {
    const redo = findRedo(batch, file.token, { metadata, file });
    if (redo !== null) file.redo = redo;
  }
}

/** Yields the metadata database, which is the first, and the files under a path. */
async function* piecesUnder(
  only: VolumePath,
  pinned: readonly Pinned[],
  blobs: BlobReader,
): AsyncIterable<Uint8Array> {
  const metadata = metadataOf(pinned);
  const wanted = wantedOf(pinned, only);
  for (const one of pinned) if (!wanted.includes(one)) one.connection.release();
  yield* piecesOf(wanted.map(databaseOf), false);
  // The contents may take hours, and a snapshot keeps old pages.
  for (const { connection } of pinned.slice(1)) connection.release();
  yield* piecesOfExtents(extentsIn(metadata, only), blobs);
}

/** Returns the metadata database, and those of the files under a path. */
function wantedOf(pinned: readonly Pinned[], only: VolumePath): Pinned[] {
  const files = only.length === 0 ? null : filesIn(metadataOf(pinned), only);
  const unwanted = new Set(files?.filter(({ isWanted }) => !isWanted).map(({ token }) => token));
  return pinned.filter(({ token }) => !unwanted.has(token));
}

function imageOfPinned(pinned: readonly Pinned[], blobs: BlobReader): VolumeImage {
  const open: VolumeImage['open'] = (token) => {
    const one = pinned.find((other) => other.token === token) ?? null;
    return Promise.resolve(
      one && { ...databaseOf(one), [Symbol.dispose]: () => one.connection.release() },
    );
  };
  const filePages = pinned.slice(1).reduce((sum, { pageCount }) => sum + pageCount, 0);
  return { metadata: metadataOf(pinned), filePages, blobs, open };
}

function metadataOf([first]: readonly Pinned[]): MetadataPages {
  return metadataPagesOf(databaseOf(must(first, () => 'The snapshot lacks the folder')));
}

function databaseOf({ token, connection, pageCount, redo }: Pinned): SnapshotDatabase {
  const read: SnapshotDatabase['read'] = (first, count) => connection.read(first, count);
  return { token, ...(redo === null ? { pageCount, read } : withRedo({ pageCount, read }, redo)) };
}
