import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { isWorthRetry } from '../../../base/pure/error-table.ts';
import { hasCode, messageOf } from '../../../base/pure/errors.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { isOperational } from '../../../base/system/failures.ts';
import type { Catalog, DatabaseRecord } from '../../../cluster/catalog/records.ts';
import { type Parts, STEP_MS } from '../../../cluster/control/parts.ts';
import { Peers } from '../../../cluster/control/peers.ts';
import type { VolumeBlobs } from '../../../database/blobs/volume-blobs.ts';
import type { Index } from '../../../replication/raft/entry.ts';
import { TOPIC } from '../../../replication/replica/topics.ts';
import { metadataVolumeOf } from '../../../sqlite/request/database-settings.ts';
import { BlobCollection } from './collection.ts';

/** Where the collection of one volume stands. */
interface Standing {
  /** Describes the names that the last finished round has seen. */
  seen: string;
  /** The earliest time for the next round, unless the disk is nearly full. */
  dueAt: number;
  /** The same below the line of `--keep-free`, where a disk may stay for months. */
  hurriedAt: number;
  /** The round that is running, or null. It never rejects. */
  running: Promise<void> | null;
  oldest: ReadonlyMap<GroupId, Index>;
}

const LOOK_MS = 1000;

/** The pause after a round, for each row and file. So rounds take about 1 % of a core. */
const PAUSE_MS_PER_ITEM = 0.1;

/** Below the line, the pause is shorter by this factor. */
const HASTE = 10;

/** Starts a round of garbage collection for a volume whenever the names of its blobs change. */
export class BlobCollector {
  readonly #parts: Parts;
  readonly #peers: Peers<GroupId>;
  readonly #standings = new Map<VolumeBlobs, Standing>();
  readonly #metadataRecords = new WeakMap<
    Catalog,
    ReadonlyMap<VolumeBlobs | null, DatabaseRecord[]>
  >();

  constructor(parts: Parts) {
    const { node, scope } = parts;
    this.#parts = parts;
    this.#peers = new Peers(node, TOPIC.oldestKept, (group) =>
      Promise.resolve(encodeText(String(this.#oldestHere(group)))),
    );
    scope.every(LOOK_MS, () => {
      if (parts.agent.isCurrent) for (const blobs of node.blobs.volumes) this.#look(blobs);
    });
  }

  /** Resolves when each volume whose names have changed has had a round, due or not. */
  async catchUp(): Promise<void> {
    const { node, agent } = this.#parts;
    if (!agent.isCurrent) return;
    const rounds = Array.from(node.blobs.volumes, async (blobs) => {
      const standing = this.#standingOf(blobs);
      // This round may have begun before the last change.
      await standing.running;
      if (this.#standings.get(blobs) === standing) this.#begin(blobs, standing);
      await standing.running;
    });
    await Promise.all(rounds);
  }

  /** Returns the oldest state of a group that any member may keep. A silent one may keep all. */
  async oldestKept(group: GroupId): Promise<Index> {
    const asking = this.#peers.others.map((id) =>
      this.#peers.ask(id, group, { timeoutMs: STEP_MS }),
    );
    const indexes = (await Promise.allSettled(asking)).map((answer) =>
      answer.status === 'fulfilled' ? Number(decodeText(answer.value)) : 0,
    );
    return Math.min(this.#oldestHere(group), ...indexes);
  }

  #oldestHere(group: GroupId): Index {
    const standing = this.#standings.values().find(({ oldest }) => oldest.has(group));
    // The node may have fetched older history since its last round.
    const fetched = this.#parts.node.history.segments(group)[0]?.from ?? Infinity;
    return Math.min(standing?.oldest.get(group) ?? 0, fetched);
  }

  #standingOf(blobs: VolumeBlobs): Standing {
    const standing = this.#standings.get(blobs) ?? {
      seen: '',
      dueAt: 0,
      hurriedAt: 0,
      running: null,
      oldest: new Map(),
    };
    this.#standings.set(blobs, standing);
    return standing;
  }

  #look(blobs: VolumeBlobs): void {
    const { node, clock } = this.#parts;
    const standing = this.#standingOf(blobs);
    const { freeBytes, isBelowLine } = node.opened.space;
    const isUrgent = freeBytes < FREE_BYTES.history || node.history.line.threatensUndos;
    const isDue = isUrgent || clock.now() >= (isBelowLine ? standing.hurriedAt : standing.dueAt);
    if (isDue) this.#begin(blobs, standing);
  }

  #begin(blobs: VolumeBlobs, standing: Standing): void {
    const { disks } = this.#parts.node.opened;
    // The narrowing of a pin is a change, so a round follows it.
    if (standing.running !== null || blobs.pins.keepsAll || disks.hangs) return;
    standing.running = this.#collect(blobs, standing)
      .catch((error: unknown) => this.#report(blobs, error))
      .finally(() => (standing.running = null));
  }

  async #collect(blobs: VolumeBlobs, standing: Standing): Promise<void> {
    const names = this.#describeNames(blobs);
    if (names === standing.seen && !this.#parts.node.history.blobs.isOutdated(blobs.key)) return;
    const metadataRecords = (): readonly DatabaseRecord[] => this.#foldersOf(blobs);
    const round = new BlobCollection({ ...this.#parts, blobs, metadataRecords });
    try {
      await round.run();
    } finally {
      standing.dueAt = this.#parts.clock.now() + round.work * PAUSE_MS_PER_ITEM;
      standing.hurriedAt = this.#parts.clock.now() + (round.work * PAUSE_MS_PER_ITEM) / HASTE;
    }
    problemsOf(this.#parts.logger).clear({ kind: 'space-not-freed', subject: blobs.files.path });
    standing.oldest = round.oldest;
    standing.seen = round.isUnfinished ? '' : names;
    this.#forgetIfGone(blobs);
  }

  /** Otherwise each name that a volume ever had would cost memory, and a look every second. */
  #forgetIfGone(blobs: VolumeBlobs): void {
    const { node } = this.#parts;
    if (this.#foldersOf(blobs).length > 0 || !node.blobs.forgetIfUnused(blobs)) return;
    this.#standings.delete(blobs);
    node.history.blobs.forget(blobs.key);
  }

  /** Returns a text that changes whenever a blob may have lost its last name. It wakes nothing. */
  #describeNames(blobs: VolumeBlobs): string {
    const { history, opened } = this.#parts.node;
    const groups = this.#foldersOf(blobs).map(({ id, endedMs }) => [
      [id, endedMs],
      [opened.handoff?.baseOf(id)?.id, opened.handoff?.filesOf(id)[0]?.after],
      opened.missed.files.filesOf(id)[0]?.after,
      [history.records(id), history.standingOf(id), history.oldest(id)?.index],
    ]);
    return JSON.stringify([blobs.changes, groups]);
  }

  #foldersOf(blobs: VolumeBlobs): readonly DatabaseRecord[] {
    const { agent, node } = this.#parts;
    const { catalog } = agent;
    const all =
      this.#metadataRecords.get(catalog) ??
      Map.groupBy([...catalog.volumes.values(), ...catalog.retired.values()], ({ settings }) => {
        const volume = metadataVolumeOf(settings);
        return volume === null ? null : node.blobs.ofVolume(volume);
      });
    this.#metadataRecords.set(catalog, all);
    return all.get(blobs) ?? [];
  }

  #report({ files }: VolumeBlobs, error: unknown): void {
    const { scope, logger } = this.#parts;
    if (!scope.expect(error, isOperational)) return;
    const passes = isWorthRetry(error, 'soon') || hasCode(error, 'timeout');
    if (passes) return;
    const fields = { path: files.path, reason: messageOf(error) };
    const message = `Cannot free the space of deleted files: ${fields.reason}`;
    problemsOf(logger).raise({ kind: 'space-not-freed', subject: files.path, message, fields });
  }
}
