/** Reports on each volume. Only its holder knows its calls, and each node its own history. */

import { decodeText, encodeText } from '../../base/pure/bytes.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import type { DiskUse } from '../../base/pure/node-figures.ts';
import { extendedMs } from '../../base/pure/silence.ts';
import { isOperational, nullIf } from '../../base/system/failures.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { diskUseOf } from '../../cluster/control/disk-use.ts';
import { Peers } from '../../cluster/control/peers.ts';
import { timeText } from '../../database/history/moment.ts';
import { failureOf } from '../../database/state/failure.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import type { ResourceAmounts } from '../core/figures.ts';
import type { VolumeUndos } from '../past/volume-undos.ts';
import type { ActivityReport } from '../store/activity.ts';
import type { RoomReport } from '../store/space/account.ts';
import type { VolumeStore } from '../store/store.ts';
import { databaseBytesIn } from '../tables/databases.ts';
import type { VolumeParts } from '../tables/group.ts';
import { oldestMomentMs } from '../tables/history-window.ts';
import { volumeLimits } from '../tables/limits.ts';
import { type CommandReport, CommandReports } from './command-reports.ts';
import {
  type DroppedVolume,
  listUndroppable,
  listVolumes,
  type VolumeEntry,
} from './manage/listing.ts';

/** What one node knows of a volume. */
export interface NodeVolumeReport extends VolumeEntry {
  /** The size of the SQLite files that are databases. */
  readonly databaseBytes: number;
  /** The length of the excluded files on this node. Release 0.8 reports none. */
  readonly excludedBytes?: number;
  readonly node: NodeId;
  readonly limits: ResourceAmounts;
  /** See `oldestMomentMs`. */
  readonly oldestMs: number | null;
  /** Null unless the node has mounted the volume. */
  readonly activity: ActivityReport | null;
  readonly room: RoomReport | null;
  /** Absent while the node's disk is sick, and in release 0.8. */
  readonly diskUse?: DiskUse;
  /** Since the node's start: the blobs found damaged on all nodes, and the parts repaired here. */
  readonly damage: { readonly lost: number; readonly repairs: number };
  readonly commands: readonly CommandReport[];
}

/** What a node tells another one of a volume. */
interface PeerVolumeReport extends NodeVolumeReport {
  /** See `Attachments.isReluctant`. Releases up to 0.8 do not say. */
  readonly isReluctant?: boolean;
}

/** `databaseBytes` is 0 unless the node has mounted the volume, and that has a size limit. */
export type BriefVolumeReport = Omit<NodeVolumeReport, 'oldestMs' | 'diskUse'>;

/** What the cluster knows of a volume. */
export interface VolumeStatus extends VolumeEntry, Pick<NodeVolumeReport, 'limits' | 'room'> {
  /** The size of all files, to which `maxBytes` applies. Null like `usage`. */
  readonly sizeBytes: number | null;
  /** Null if the volume is not mounted, and cannot be read now. */
  readonly usage: ResourceAmounts | null;
  /** The length of the excluded files on each node that has any. Release 0.8 reports none. */
  readonly excludedFiles?: readonly { readonly node: NodeId; readonly bytes: number }[];
  /** What takes the disk of the node that `room` names. Absent if that is unknown. */
  readonly diskUse?: DiskUse;
  /** The oldest moment in any node's history. */
  readonly historyFrom: string | null;
  readonly mount: (Omit<ActivityReport, 'usage'> & { readonly node: NodeId }) | null;
  /** Those of `volume mount`, on all nodes. Release 0.6 reports none. */
  readonly commands?: readonly (CommandReport & { readonly node: NodeId })[];
}

/** The answer to `GET /volumes`. */
export interface VolumesStatus {
  readonly volumes: readonly VolumeStatus[];
  readonly dropped: readonly DroppedVolume[];
  /** The nodes that have not answered. */
  readonly unanswered: readonly NodeId[];
}

/** Where a node finds the figures of volumes. */
export interface ReportSources {
  /** The latest store that this node has opened for each volume. */
  readonly stores: ReadonlyMap<string, VolumeStore>;
  readonly undos: VolumeUndos;
  readonly isReluctant: () => boolean;
  readonly excludedBytesOf: (volume: string) => number;
  readonly readUsage: (volume: string, timeoutMs: number) => Promise<ResourceAmounts | null>;
}

/** How long a report waits for another node, and for each query. */
const ANSWER_MS = 3000;

/** Gives this node's reports, and gathers those of the others. */
export class VolumeReports {
  readonly commands: CommandReports = new CommandReports();
  readonly #parts: VolumeParts;
  readonly #sources: ReportSources;
  readonly #peers: Peers<null>;
  /** What free volumes hold. Each tenure and each restore gives the metadata another record. */
  readonly #usages = new WeakMap<DatabaseRecord, ResourceAmounts>();

  constructor(parts: VolumeParts, sources: ReportSources) {
    this.#parts = parts;
    this.#sources = sources;
    this.#peers = new Peers(parts.node, TOPIC.volumeReports, () =>
      Promise.resolve(encodeText(JSON.stringify(this.#forPeers))),
    );
  }

  /** This node's report on each volume of the cluster. */
  get own(): NodeVolumeReport[] {
    const { brief } = this;
    const diskUse = brief.length === 0 ? null : diskUseOf(this.#parts.node);
    return brief.map((report) => ({
      ...report,
      ...(diskUse && { diskUse }),
      databaseBytes: databaseBytesIn(this.#parts, report.volume),
      oldestMs: oldestMomentMs(this.#parts, report.volume),
    }));
  }

  /** Like `own`, without the figures that visit each database of each volume. */
  get brief(): BriefVolumeReport[] {
    const { agent, node } = this.#parts;
    const { bytes, inodes, xattrBytes, databases } = volumeLimits();
    const limits = { bytes, inodes, xattrBytes, databases };
    return listVolumes(agent.catalog).map((entry) => {
      const { volume } = entry;
      const store = this.#sources.stores.get(volume);
      const activity = store?.ended.aborted === false ? store.activity.report : null;
      const room = store?.isStarted === true ? this.#measure(() => store.account.report) : null;
      const { lost, repairs } = node.blobs.ofVolume(volume);
      const damage = { lost: lost.size, repairs };
      const isLimited = activity !== null && entry.maxBytes !== null;
      const databaseBytes = isLimited ? this.#databaseBytesOf(volume) : 0;
      const commands = this.commands.of(volume);
      return {
        ...entry,
        commands,
        databaseBytes,
        excludedBytes: this.#sources.excludedBytesOf(volume),
        node: node.id,
        limits,
        activity,
        room,
        damage,
      };
    });
  }

  /** Asks all nodes with data. It needs no majority. */
  async gather(): Promise<VolumesStatus> {
    const { others } = this.#peers;
    const { agent } = this.#parts;
    const [answers] = await Promise.all([this.#askAll(others), agent.tryCatchUp(ANSWER_MS)]);
    const all = [...this.own, ...answers.flatMap((reports) => reports ?? [])];
    const statusOf = (entry: VolumeEntry): Promise<VolumeStatus> =>
      this.#statusOf(
        entry,
        all.filter(({ volume }) => volume === entry.volume),
      );
    const volumes = await Promise.all(listVolumes(agent.catalog).map(statusOf));
    const unanswered = others.filter((_, at) => answers[at] === null);
    const dropped = await listUndroppable(this.#parts, this.#sources.undos);
    return { volumes, dropped, unanswered };
  }

  /** Returns the volumes for which a command is ready on another node that would take them. */
  async awaitedElsewhere(): Promise<Set<string>> {
    const answers = await this.#askAll(this.#peers.others);
    const awaited = answers
      .flatMap((reports) => reports ?? [])
      .filter(({ isReluctant }) => isReluctant === false)
      .filter(({ commands }) => commands.some(({ state }) => state === 'ready'));
    return new Set(awaited.map(({ volume }) => volume));
  }

  get #forPeers(): PeerVolumeReport[] {
    const isReluctant = this.#sources.isReluctant();
    return this.own.map((report) => ({ ...report, isReluctant }));
  }

  /** Returns null if the disk is sick or fails, which other problems report. */
  #measure<T>(read: () => T): T | null {
    if (this.#parts.node.opened.disks.problem !== null) return null;
    try {
      return read();
    } catch (error) {
      this.#parts.scope.expect(failureOf(error), isOperational);
      return null;
    }
  }

  #databaseBytesOf(volume: string): number {
    return this.#measure(() => databaseBytesIn(this.#parts, volume)) ?? 0;
  }

  /** Has null for each node that does not answer. */
  #askAll(nodes: readonly NodeId[]): Promise<(PeerVolumeReport[] | null)[]> {
    return Promise.all(nodes.map((id) => this.#ask(id).catch(nullIf(isOperational))));
  }

  async #ask(id: NodeId): Promise<PeerVolumeReport[]> {
    const answer = await this.#peers.ask(id, null, {
      timeoutMs: extendedMs(ANSWER_MS, this.#parts.node),
    });
    return JSON.parse(decodeText(answer)) as PeerVolumeReport[];
  }

  async #statusOf(entry: VolumeEntry, reports: readonly NodeVolumeReport[]): Promise<VolumeStatus> {
    // A node that is cut off may still have the mount of an earlier tenure.
    const { node, limits, activity, room } = reports.reduce((newest, one) =>
      (one.activity?.term ?? 0) > (newest.activity?.term ?? 0) ? one : newest,
    );
    const times = reports.flatMap(({ oldestMs }) => oldestMs ?? []);
    const historyFrom = times.length === 0 ? null : timeText(Math.min(...times));
    // A witness has no databases.
    const databaseBytes = Math.max(...reports.map((one) => one.databaseBytes));
    const commands = reports
      .flatMap((one) => one.commands.map((command) => ({ node: one.node, ...command })))
      .sort((a, b) => a.node.localeCompare(b.node));
    const excludedFiles = reports
      .map((one) => ({ node: one.node, bytes: one.excludedBytes ?? 0 }))
      .filter(({ bytes }) => bytes > 0)
      .sort((a, b) => a.node.localeCompare(b.node));
    const diskUse = reports.find((one) => one.node === room?.node)?.diskUse;
    const space = { room, excludedFiles, ...(diskUse && { diskUse }) };
    const known = { ...entry, ...space, commands, limits, historyFrom };
    if (activity !== null) {
      const { usage, ...mount } = activity;
      // An option of `run` outranks the setting, which a holder that is cut off may not know.
      const durability = mount.durability === 'fsync' ? 'fsync' : entry.durability;
      return {
        ...known,
        durability,
        usage,
        sizeBytes: usage.bytes + databaseBytes,
        mount: { node, ...mount },
      };
    }
    const usage = await this.#usageOf(entry);
    return { ...known, usage, sizeBytes: usage && usage.bytes + databaseBytes, mount: null };
  }

  /** Reading wakes a database and visits all files, so a free volume is read once. */
  async #usageOf({ volume, state }: VolumeEntry): Promise<ResourceAmounts | null> {
    const metadata = this.#parts.agent.named.get(metadataDatabaseOf(volume))?.record;
    if (metadata === undefined) return null;
    const usage =
      this.#usages.get(metadata) ??
      (await this.#sources.readUsage(volume, ANSWER_MS).catch(nullIf(isOperational)));
    if (usage !== null && state === 'free') this.#usages.set(metadata, usage);
    return usage;
  }
}
