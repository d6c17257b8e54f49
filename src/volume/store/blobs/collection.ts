/**
 * One round of garbage collection for one volume on this node: it marks the blobs that something
 * names (`database/blobs/reach.ts`), and deletes the others. In any doubt it deletes nothing.
 *
 * The volume changes meanwhile. A blob gets a new name only through a claim or under a pin, so the
 * round looks at both again in the turn of the event loop in which it deletes.
 */

import { FREE_BYTES, NEARLY_FULL_BYTES } from '../../../base/disk/free-space.ts';
import { finished } from '../../../base/disk/task.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import type { DatabaseRecord } from '../../../cluster/catalog/records.ts';
import { type Parts, STEP_MS } from '../../../cluster/control/parts.ts';
import {
  type KeptStatesReader,
  readEndedStates,
  readLivingStates,
} from '../../../cluster/history/kept-blobs.ts';
import { BlobSet } from '../../../database/blobs/blob-set.ts';
import type { BlobId, BlobRef } from '../../../database/blobs/format.ts';
import { blobsInHandoff } from '../../../database/blobs/handoff-blobs.ts';
import { blobsInMissed } from '../../../database/blobs/missed-blobs.ts';
import type { PinWatch } from '../../../database/blobs/pins.ts';
import { compactionPointOf, isNamedBy, type LoggedUse } from '../../../database/blobs/reach.ts';
import { blobRowsIn } from '../../../database/blobs/rows.ts';
import { blobUsesIn } from '../../../database/blobs/use.ts';
import type { VolumeBlobs } from '../../../database/blobs/volume-blobs.ts';
import { Pace } from '../../../database/history/pace.ts';
import { moved } from '../../../database/state/failure.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import type { Replica } from '../../../replication/replica/replica.ts';
import { HistoryCount } from './history-count.ts';

/** What a round works on. */
export interface CollectionParts extends Parts {
  readonly blobs: VolumeBlobs;
  /** Returns the groups of the volume's metadata in the node's catalog, living or ended. */
  readonly metadataRecords: () => readonly DatabaseRecord[];
}

/** One round fetches at most so many blobs whose files have disappeared. */
const MISSING_MAX = 1000;

/** How often a round looks whether a new reader has narrowed its pin. */
const PIN_LOOK_MS = 10;

/** Call `run` once. */
export class BlobCollection {
  /** Whether another round may find more to do, although nothing changes. */
  isUnfinished = false;
  /** How many rows and files it has looked at. */
  work = 0;
  /** The oldest state that it has kept of each living group. */
  readonly oldest: Map<GroupId, Index> = new Map();
  readonly #parts: CollectionParts;
  readonly #pace: Pace;
  readonly #count: HistoryCount;
  readonly #onDisk = new BlobSet();
  readonly #inStates = new BlobSet();
  readonly #inLogs = new BlobSet();
  readonly #logs = new Map<Replica, readonly LoggedUse[]>();
  readonly #doubted: ReadonlySet<BlobId>;
  readonly #missing = new Map<BlobId, BlobRef>();

  constructor(parts: CollectionParts) {
    this.#parts = parts;
    this.#doubted = new Set(parts.blobs.doubted);
    this.#count = new HistoryCount(parts.node.history, parts.blobs);
    this.#pace = new Pace(parts.clock, parts.scope.signal);
  }

  /** @throws {QuorliteError} if the round must be repeated */
  async run(): Promise<void> {
    const { agent, node, blobs, metadataRecords } = this.#parts;
    using pins = blobs.pins.watch();
    // An outdated catalog may lack a group that the node has stored.
    await agent.catchUp(STEP_MS);
    const records = metadataRecords();
    // A group that is being made has no state yet.
    if (records.some(({ name, endedMs }) => name === null && endedMs === null)) throw moved();
    await this.#list();
    // The newest group that names a blob pays for it, because its history goes last.
    for (const record of records.toSorted((a, b) => b.id - a.id)) {
      if (record.endedMs === null) await this.#markLiving(record.id);
      else if (!node.isWitness)
        await readEndedStates(this.#parts, record, this.#markerOf(record.id));
    }
    // After a crash, the journal must not bring back an entry whose blobs are gone.
    await this.#pace.pause();
    await new Promise<void>((resolve) => node.opened.storage.journal.whenDurable(resolve));
    await this.#sweep(pins);
    if (pins.isInterrupted) throw moved();
    for (const [replica, uses] of this.#logs) this.#shorten(replica, uses);
    this.#count.finish(this.#logs.keys());
    for (const ref of this.#missing.values()) await blobs.verify(ref, this.#pace);
    for (const id of this.#doubted) blobs.doubted.delete(id);
    this.isUnfinished ||= this.#missing.size === MISSING_MAX;
  }

  async #list(): Promise<void> {
    const { files } = this.#parts.blobs;
    for (const shard of files.shards()) {
      for (const id of files.list(shard)) this.#onDisk.add(id);
      if (this.#pace.isDue) await this.#pace.pause();
    }
    this.work += this.#onDisk.size;
  }

  async #markLiving(group: GroupId): Promise<void> {
    const { node } = this.#parts;
    const held = node.held.get(group);
    if (held === undefined) throw moved();
    await held.use(async () => {
      const replica = node.host.groups.replica(group) ?? null;
      if (replica === null) throw moved();
      await this.#catchUp(replica);
      if (!node.isWitness) await node.history.learn(group, this.#pace);
      if (!isWhole(replica)) throw moved();
      // The log and the state are read in one turn, so that no entry falls between them.
      this.#markLog(replica);
      const { handoff } = node.opened;
      if (handoff !== undefined) {
        this.#inLogs.addAll(await blobsInHandoff({ ...node.opened, handoff }, group, this.#pace));
        return;
      }
      await readLivingStates(this.#parts, group, async (pages, states) => {
        const oldest = Math.min(states.oldest, replica.repair.oldestSent);
        await node.pinGate.beforeCollection(group, states.newest);
        this.isUnfinished ||= oldest < states.oldest;
        this.oldest.set(group, oldest);
        for (const row of blobRowsIn(pages)) {
          if (isNamedBy(row, { oldest, newest: states.newest })) this.#inStates.add(row.id);
          else if (this.#inLogs.has(row.id)) this.#count.addLogged(row);
          if (this.#onDisk.has(row.id)) this.#count.addLiving(group, row, states);
          if (row.live > 0) this.#checkPresent(row);
          if (this.#isPauseDue()) await this.#pace.pause();
        }
      });
      await this.#markMissed(group);
    });
  }

  async #markMissed(group: GroupId): Promise<void> {
    const { files } = this.#parts.node.opened.missed;
    const ids = await blobsInMissed(files, group, this.#pace);
    this.#inLogs.addAll(ids);
    // A follower would wait for a blob that may be on no node. A snapshot does without it.
    if (this.#doubted.values().some((id) => ids.has(id)))
      files.release({ group, through: Infinity });
    // After a crash, no deleted file may bring back an entry whose blobs are gone.
    await finished(files.sync());
  }

  /**
   * A node that lags keeps what it has fetched for a snapshot, so that it can go on after a
   * restart. With a full disk it may lag for lack of room, and then must not wait.
   */
  async #catchUp(replica: Replica): Promise<void> {
    const { node, clock } = this.#parts;
    if (node.opened.space.freeBytes < FREE_BYTES.history) return;
    const isCurrent = await new Promise((resolve) =>
      replica.read(clock.now() + STEP_MS, ({ kind }) => resolve(kind === 'ready')),
    );
    if (!isCurrent) throw moved();
  }

  #markLog(replica: Replica): void {
    const { core, group, applied } = replica;
    const uses = core
      .entries(core.first - 1, core.last)
      .flatMap((entry) => blobUsesIn(entry).map((use) => ({ ...use, index: entry.index })));
    for (const ref of uses.flatMap(({ refs }) => refs)) {
      this.#inLogs.add(ref.id);
      // A follower waits for this blob until some node has it, or declares it lost.
      if (this.#doubted.has(ref.id)) this.#checkPresent(ref);
    }
    const decided = uses.filter(({ index }) => index <= applied);
    this.#parts.blobs.claims.noteApplied(group, decided);
    this.#parts.blobs.claims.settle(group);
    this.isUnfinished ||= decided.length < uses.length || replica.isBusy;
    this.work += uses.length;
    this.#logs.set(replica, uses);
  }

  readonly #markerOf =
    (group: GroupId): KeptStatesReader =>
    async (pages, states) => {
      for (const row of blobRowsIn(pages)) {
        const isUnpaid = this.#onDisk.has(row.id) && !this.#inStates.has(row.id);
        if (isUnpaid && isNamedBy(row, states)) this.#count.addEnded(group, row, states);
        if (isNamedBy(row, states)) this.#inStates.add(row.id);
        if (this.#isPauseDue()) await this.#pace.pause();
      }
    };

  #checkPresent(ref: BlobRef): void {
    const seemsPresent = this.#onDisk.has(ref.id) && !this.#doubted.has(ref.id);
    if (seemsPresent || this.#missing.size === MISSING_MAX) return;
    if (ref.length <= (this.#missing.get(ref.id)?.length ?? 0)) return;
    // The blob may have arrived after the listing.
    if (!this.#parts.blobs.has(ref)) this.#missing.set(ref.id, ref);
  }

  async #sweep(pins: PinWatch): Promise<void> {
    const { blobs, clock, scope } = this.#parts;
    const { files } = blobs;
    for (const shard of files.shards()) {
      for (const id of files.list(shard)) {
        if (this.#isPauseDue()) await this.#pace.pause();
        if (this.#inStates.has(id) || this.#inLogs.has(id)) continue;
        const deadline = clock.now() + STEP_MS;
        while (blobs.pins.keepsAll) {
          if (scope.isStopped || clock.now() > deadline) throw moved();
          await scope.sleep(PIN_LOOK_MS);
        }
        if (pins.isInterrupted) throw moved();
        if (pins.pinned.has(id) || blobs.isInUse(id)) continue;
        files.remove(id);
        blobs.lost.delete(id);
      }
      files.removeIfEmpty(shard);
    }
  }

  #shorten(replica: Replica, uses: readonly LoggedUse[]): void {
    const { core } = replica;
    const isKeptAnyway = (id: BlobId): boolean => this.#inStates.has(id);
    const { blobs, history, isWitness, opened } = this.#parts.node;
    const isFull = opened.space.freeBytes < NEARLY_FULL_BYTES;
    const isShort = !isWitness && (isFull || history.line.threatensUndos);
    const point = compactionPointOf(uses, isKeptAnyway, isShort ? 0 : blobs.trailingBytes);
    if (point === null) return;
    this.#count.onCompacting();
    this.isUnfinished = true;
    if (!replica.isClosed && core.first <= point && point <= core.last)
      replica.compact(core.logBytes(point), () => {});
  }

  #isPauseDue(): boolean {
    this.work++;
    return this.#pace.isDue;
  }
}

/** Whether the state and the log of a replica are all that the node has taken of its group. */
function isWhole({ isClosed, repair, applied, core }: Replica): boolean {
  return !isClosed && repair.isIdle && applied >= core.first - 1 && !core.status().recovering;
}
