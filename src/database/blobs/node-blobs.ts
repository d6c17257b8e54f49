/**
 * The contents that lie beside the logs of this node. One rule carries them: a node takes an entry
 * or a snapshot only after it has synced the blobs that this names. So having an entry means having
 * its contents, and elections, membership and recovery need to know nothing of blobs.
 */

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import { finished } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { isOperational } from '../../base/system/failures.ts';
import { Scope } from '../../base/system/scope.ts';
import type { EntryBlobs } from '../../replication/host/entry-blobs.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import { rpcOver } from '../../replication/peer/rpc.ts';
import type { Entry } from '../../replication/raft/entry.ts';
import { openCopy } from '../../sqlite/pages/copy.ts';
import type { PinnedPages } from '../../sqlite/pages/versioned-pages.ts';
import { type DatabaseSettings, metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { Pace } from '../history/pace.ts';
import { failureOf } from '../state/failure.ts';
import { blobKeyOf, blobsPathOf } from './files.ts';
import type { BlobId, BlobRef } from './format.ts';
import { BlobPeers, type BlobPush, isVolumeKey } from './peers.ts';
import { liveBlobsIn } from './rows.ts';
import { type BlobUse, blobUsesIn, decodeBlobUses } from './use.ts';
import { type ArchivedChunks, type BlobParts, VolumeBlobs } from './volume-blobs.ts';

/** The size of a snapshot's blobs, which stay until this is disposed. */
export interface SnapshotBlobs extends Disposable {
  readonly bytes: number;
}

/** Options of `NodeBlobs`. */
export interface NodeBlobsOptions {
  readonly logger: Logger;
  readonly trailingBytes: number;
  readonly repairArchive?: { blobSource(scope: Scope): ArchivedChunks } | null | undefined;
}

/** How many blobs the result of a check names. */
const NAMED_MAX = 5;

/** The blobs of all volumes. A *folder* here is a group with the folder's database of a volume. */
export class NodeBlobs implements EntryBlobs {
  /** A replaceable callback; see `BlobParts.onLost`. */
  onLost: (key: string, id: BlobId) => void = () => {};
  /** How much content a log keeps for a follower that lags. */
  readonly trailingBytes: number;
  readonly #node: OpenedNode;
  readonly #parts: BlobParts & { readonly peers: BlobPeers };
  readonly #volumes = new Map<string, VolumeBlobs>();
  readonly #folders = new Map<GroupId, VolumeBlobs>();
  /** The folders that fetch blobs for a refused request. */
  readonly #fetching = new Set<GroupId>();

  constructor(node: OpenedNode, { logger, trailingBytes, repairArchive }: NodeBlobsOptions) {
    const { disk, clock, host, disks, calls, storage } = node;
    const peers = new BlobPeers(rpcOver(calls, CLUSTER_GROUP), {
      onPush: (push) => this.store(push),
      onRead: ({ key, id, ...span }) => {
        if (disks.hangs) throw new QuorliteError('unavailable', 'the disk of this node hangs');
        return this.#withKey(key).answer(id, span);
      },
    });
    const scope = new Scope({ clock, logger });
    this.#node = node;
    this.trailingBytes = trailingBytes;
    this.#parts = {
      disk,
      peers,
      scope,
      archive: repairArchive?.blobSource(scope) ?? null,
      onLost: (key, id) => this.onLost(key, id),
      dataPath: storage.directory.path,
      others: () => host.config.members.map(({ id }) => id).filter((id) => id !== host.self.id),
      onSyncFailed: (error) => host.fail(error),
      onSyncSlow: () => disks.suspect(),
    };
    const path = blobsPathOf(storage.directory.path);
    for (const key of disk.exists(path) ? disk.list(path) : [])
      if (isVolumeKey(key)) this.#withKey(key);
  }

  /** All volumes that have a folder on this node, or may have blobs here. */
  get volumes(): Iterable<VolumeBlobs> {
    return this.#volumes.values();
  }

  /**
   * All groups that a volume has had share its blobs, so a restore copies none. If the volume may
   * have no group, pin the result before any `await`; see `forgetIfUnused`.
   */
  ofVolume(name: string): VolumeBlobs {
    return this.#withKey(blobKeyOf(name));
  }

  /** Returns null unless the group is a folder. */
  ofFolder(group: GroupId): VolumeBlobs | null {
    return this.#folders.get(group) ?? null;
  }

  /** Call it before a group gets any message. */
  configure(group: GroupId, settings: DatabaseSettings): void {
    const volume = metadataVolumeOf(settings);
    if (volume !== null) this.#folders.set(group, this.ofVolume(volume));
  }

  /** Call it for each group that this node removes. */
  remove(group: GroupId): void {
    this.onReplaced(group);
    this.#folders.delete(group);
  }

  /** Call it for a volume that the catalog lacks. Returns whether the node has forgotten it. */
  forgetIfUnused(blobs: VolumeBlobs): boolean {
    if (!blobs.isUnused || this.#folders.values().some((one) => one === blobs)) return false;
    return this.#volumes.delete(blobs.key);
  }

  /** Sends the writer's content to all members, ahead of its transaction. */
  push(push: BlobPush): void {
    if (push.pieces.length === 0) return;
    this.#parts.peers.push(this.#parts.others(), push);
    this.#node.transport.flush();
  }

  /** Stores content ahead of its transaction. @throws {QuorliteError} */
  async store({ group, after, pieces }: BlobPush): Promise<void> {
    const blobs = this.#folders.get(group);
    if (blobs === undefined) throw new QuorliteError('moved', 'the node lacks the database');
    blobs.claims.add(group, { after, refs: pieces.map(({ ref }) => ref) });
    blobs.changes++;
    await Promise.all(pieces.map((piece) => blobs.put(piece)));
  }

  /** For a leader: returns why a request with this field must be repeated later, or null. */
  refusalOf(group: GroupId, field: Uint8Array): QuorliteError | null {
    const { scope } = this.#parts;
    try {
      const missing = this.#claim(group, decodeBlobUses(field));
      if (missing.length === 0) return null;
      if (!this.#fetching.has(group)) {
        this.#fetching.add(group);
        // The writer repeats its request, which begins another fetch.
        void this.#blobsOf(group)
          .fetchAll(missing)
          .catch(scope.tolerate(isOperational))
          .finally(() => this.#fetching.delete(group));
      }
      return new QuorliteError('not-ready', 'the leader has yet to store the contents of a file');
    } catch (error) {
      return QuorliteError.from(error, 'disk');
    }
  }

  get isShortOfSpace(): boolean {
    return this.#node.space.freeBytes < FREE_BYTES.history;
  }

  mayHave(group: GroupId): boolean {
    return this.#folders.has(group);
  }

  fetchForEntries(group: GroupId, entries: readonly Entry[]): Promise<void> | null {
    const missing = this.#claim(group, entries.flatMap(blobUsesIn));
    return missing.length === 0 ? null : this.#blobsOf(group).fetchAll(missing);
  }

  async fetchForSnapshot(group: GroupId, path: string): Promise<SnapshotBlobs> {
    const { disk, clock } = this.#node;
    const blobs = this.#blobsOf(group);
    const pin = blobs.pins.pin();
    try {
      const { pages, file } = await finished(openCopy({ disk, clock, path }));
      using _file = { [Symbol.dispose]: () => file.close() };
      await pin.keepOnly(liveBlobsIn(pages), new Pace(clock, this.#parts.scope.signal));
      let bytes = 0;
      const counted = liveBlobsIn(pages).map((row) => {
        bytes += row.length;
        return row;
      });
      await blobs.fetchAll(counted);
      return { ...pin, bytes };
    } catch (error) {
      pin[Symbol.dispose]();
      throw failureOf(error);
    }
  }

  async missingBytesOf(group: GroupId, path: string): Promise<number> {
    const { disk, clock } = this.#node;
    const { files } = this.#blobsOf(group);
    const pace = new Pace(clock, this.#parts.scope.signal);
    try {
      const { pages, file } = await finished(openCopy({ disk, clock, path }));
      using _file = { [Symbol.dispose]: () => file.close() };
      let bytes = 0;
      for (const { id, length } of liveBlobsIn(pages)) {
        bytes += Math.max(0, length - files.confirmedLength(id));
        if (pace.isDue) await pace.pause();
      }
      return bytes;
    } catch (error) {
      throw failureOf(error);
    }
  }

  bytesOf(entry: Entry): number {
    return blobUsesIn(entry).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  writtenBytes(group: GroupId): number {
    return this.#blobsOf(group).files.writtenBytes;
  }

  onCompacted(group: GroupId, entries: readonly Entry[]): void {
    const blobs = this.#blobsOf(group);
    const uses = entries.flatMap(blobUsesIn);
    blobs.claims.noteApplied(group, uses);
    blobs.changes += uses.length;
    if (!blobs.pins.keepsAll) return;
    // No round begins during such a pin, which can last for hours of writing.
    blobs.pins.interrupt();
    blobs.claims.settle(group);
  }

  onReplaced(group: GroupId): void {
    const blobs = this.#folders.get(group);
    if (blobs === undefined) return;
    // A running round relies on these claims.
    blobs.pins.interrupt();
    blobs.claims.forget(group);
  }

  /** Reads and repairs the blobs of a folder's files. @throws {QuorliteError} `corrupt` */
  async verify(group: GroupId, pinPages: () => PinnedPages): Promise<void> {
    const { clock, signal } = this.#parts.scope;
    const blobs = this.#folders.get(group);
    if (blobs === undefined) return;
    using pin = blobs.pins.pin();
    const pace = new Pace(clock, signal);
    const pages = pinPages();
    const lost: string[] = [];
    try {
      await pin.keepOnly(liveBlobsIn(pages), pace);
      for (const row of liveBlobsIn(pages)) if (!(await blobs.verify(row, pace))) lost.push(row.id);
    } finally {
      pages.release();
    }
    if (lost.length === 0) return;
    const more = lost.length > NAMED_MAX ? ` and ${lost.length - NAMED_MAX} more` : '';
    const text = `these blobs are damaged on all nodes: ${lost.slice(0, NAMED_MAX).join(', ')}`;
    throw new QuorliteError('corrupt', `${text}${more}. See: quorlite help file-system.md`);
  }

  close(): void {
    this.#parts.scope.stop();
  }

  /** Keeps the blobs of `uses` until their transactions are decided. Returns the missing ones. */
  #claim(group: GroupId, uses: readonly BlobUse[]): BlobRef[] {
    const blobs = this.#blobsOf(group);
    for (const use of uses) blobs.claims.add(group, use);
    blobs.changes += uses.length;
    const longest = new Map(uses.flatMap(({ refs }) => refs).map((ref) => [ref.id, ref]));
    return [...longest.values()].filter((ref) => !blobs.has(ref));
  }

  #blobsOf(group: GroupId): VolumeBlobs {
    return must(this.#folders.get(group), () => `Group ${group} is no folder of a volume`);
  }

  #withKey(key: string): VolumeBlobs {
    const blobs = this.#volumes.get(key) ?? new VolumeBlobs(this.#parts, key);
    this.#volumes.set(key, blobs);
    return blobs;
  }
}
