import { hasCode } from '../../base/pure/errors.ts';
import { type GroupId, ROOT_INODE } from '../../base/pure/ids.ts';
import type { BlobId } from '../../database/blobs/format.ts';
import type { VolumeBlobs } from '../../database/blobs/volume-blobs.ts';
import { Pace } from '../../database/history/pace.ts';
import type { ReplicatedDatabase } from '../../database/requests/replicated-database.ts';
import { askAll } from '../catalog/ask.ts';
import { STEP_MS } from '../control/parts.ts';
import { changing, type ScrubParts } from './groups.ts';
import {
  type ItemScan,
  type RepairOutcome,
  type ScrubKind,
  type ScrubSubject,
  STEP_BYTES,
} from './kind.ts';
import { foldersIn, listNamedBlobs, type NamedBlob } from './named-blobs.ts';

/** A scan lists so many blobs at a time, and holds no state of the folder while it reads them. */
const BATCH_BLOBS = 20_000;

/** Missing blobs have usually just been collected, so those within this much share one repair. */
const MISSING_BYTES = 268_435_456;

/** The files of so many damaged blobs are named. */
const NAMED_MAX = 100;

/** The contents of large files. An item is a volume, and a part is a blob. */
export class BlobsKind implements ScrubKind {
  readonly name: string = 'blobs';
  readonly isOfPast: boolean = false;
  readonly #parts: ScrubParts;

  constructor(parts: ScrubParts) {
    this.#parts = parts;
  }

  items(): Iterable<string> {
    return foldersIn(this.#parts.agent.catalog).keys();
  }

  describe(volume: string): ScrubSubject {
    return { subject: `the volume ${volume}`, group: this.#livingFolderOf(volume), volume };
  }

  async scan(volume: string, scan: ItemScan): Promise<void> {
    for (let isFull = true; isFull;) {
      const batch = await this.#list(volume, (id) => id > scan.position);
      await this.#scanBatch(volume, batch, scan);
      isFull = batch.length === BATCH_BLOBS;
    }
  }

  async repair(volume: string, ids: readonly string[]): Promise<RepairOutcome> {
    const { agent, node } = this.#parts;
    if (!agent.isCurrent) throw changing();
    const group = this.#livingFolderOf(volume);
    const held = group === null || node.isWitness ? undefined : node.held.get(group);
    if (held === undefined || !(await this.#hasDamage(volume, ids)))
      return this.#repair(volume, ids, null);
    return held.use(async (folder) => {
      // After a restart, a node passes again through states whose blobs it has deleted.
      await folder.caughtUp(STEP_MS);
      return this.#repair(volume, ids, folder);
    });
  }

  async #scanBatch(volume: string, batch: readonly NamedBlob[], scan: ItemScan): Promise<void> {
    const blobs = this.#parts.node.blobs.ofVolume(volume);
    const suspects: BlobId[] = [];
    let waitedBytes = 0;
    for (const blob of batch) {
      const isIntact = blobs.has(blob) && (await readsIntact(blobs, blob, scan));
      await scan.spend(0);
      if (!isIntact) suspects.push(blob.id);
      waitedBytes += blob.length;
      if (suspects.length > 0 && waitedBytes < MISSING_BYTES && blob !== batch.at(-1)) continue;
      for (const id of suspects.splice(0)) await scan.suspect(id);
      waitedBytes = 0;
      scan.position = blob.id;
    }
  }

  /** A blob may only have been collected, or have lost its header in a power failure. */
  async #hasDamage(volume: string, ids: readonly BlobId[]): Promise<boolean> {
    const { node, clock, scope } = this.#parts;
    const pace = new Pace(clock, scope.signal);
    const blobs = node.blobs.ofVolume(volume);
    const suspected = new Set(ids);
    for (const blob of await this.#list(volume, (id) => suspected.has(id)))
      if (!(await readsIntact(blobs, blob, { spend: () => pace.pause() }))) return true;
    return false;
  }

  async #repair(
    volume: string,
    ids: readonly BlobId[],
    folder: ReplicatedDatabase | null,
  ): Promise<RepairOutcome> {
    const { node, clock, scope } = this.#parts;
    const blobs = node.blobs.ofVolume(volume);
    const suspected = new Set(ids);
    using pin = blobs.pins.pin();
    const named = await this.#list(volume, (id) => suspected.has(id));
    const pace = new Pace(clock, scope.signal);
    await pin.keepOnly(named, pace);
    const repaired: string[] = [];
    const left: NamedBlob[] = [];
    for (const blob of named) {
      const { repairs } = blobs;
      const isWhole = await blobs.verify(blob, pace).catch((error: unknown) => {
        if (!hasCode(error, 'unavailable')) throw error;
        return false;
      });
      if (!isWhole) left.push(blob);
      else if (blobs.repairs > repairs) repaired.push(blobs.files.pathOf(blob.id));
    }
    if (left.length === 0) return { repaired, damage: null };
    const present = left.filter(({ isPresent }) => isPresent);
    const isPast = present.length === 0;
    const worst = (isPast ? left : present).map(({ id }) => id);
    const isLost = worst.some((id) => blobs.lost.has(id));
    const paths = isPast || folder === null ? [] : await askAll(folder, pathsOf(worst), STEP_MS);
    const files = paths.length > 0 ? paths : worst.map((id) => blobs.files.pathOf(id));
    const cause = isLost ? 'no node has an intact copy' : 'a node that may have it does not answer';
    const reason = isPast ? `only its earlier states need that content, and ${cause}` : cause;
    return { repaired, damage: { parts: left.map(({ id }) => id), isLost, isPast, files, reason } };
  }

  /** Returns the first wanted blobs by their ids, each with the longest of its references. */
  async #list(volume: string, isWanted: (id: BlobId) => boolean): Promise<NamedBlob[]> {
    let found = new Map<BlobId, NamedBlob>();
    let limit: BlobId | null = null;
    const first = (): NamedBlob[] =>
      [...found.values()].sort((a, b) => (a.id < b.id ? -1 : 1)).slice(0, BATCH_BLOBS);
    await listNamedBlobs(this.#parts, volume, (blob) => {
      if (!isWanted(blob.id) || blob.id > (limit ?? blob.id)) return;
      const known = found.get(blob.id) ?? blob;
      const longest = known.length > blob.length ? known : blob;
      found.set(blob.id, { ...longest, isPresent: known.isPresent || blob.isPresent });
      if (found.size < 2 * BATCH_BLOBS) return;
      const kept = first();
      found = new Map(kept.map((one) => [one.id, one]));
      limit = (kept.at(-1) as NamedBlob).id;
    });
    return first();
  }

  #livingFolderOf(volume: string): GroupId | null {
    const folders = foldersIn(this.#parts.agent.catalog).get(volume);
    return folders?.find(({ endedMs }) => endedMs === null)?.id ?? null;
  }
}

async function readsIntact(
  blobs: VolumeBlobs,
  blob: NamedBlob,
  pace: Pick<ItemScan, 'spend'>,
): Promise<boolean> {
  for (let from = 0; from < blob.length; from += STEP_BYTES) {
    const to = Math.min(blob.length, from + STEP_BYTES);
    if (!blobs.hasIntact(blob, { from, to })) return false;
    await pace.spend(to - from);
  }
  return true;
}

/** Returns the query for the paths of the files that have these blobs. An id needs no escaping. */
function pathsOf(ids: readonly BlobId[]): string {
  const list = ids.slice(0, NAMED_MAX).map((id) => `'${id}'`);
  return `WITH RECURSIVE up(parent, path) AS (
    SELECT parent, CAST(name AS TEXT) FROM blob CROSS JOIN entry USING (ino)
    WHERE id IN (${list.join()})
    UNION SELECT entry.parent, name || '/' || path FROM up CROSS JOIN entry ON ino = up.parent)
  SELECT path FROM up WHERE parent = ${ROOT_INODE} ORDER BY path LIMIT ${NAMED_MAX}`;
}
