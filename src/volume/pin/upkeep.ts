/** Moves the pins of a node in the background, and lets them give way if a majority needs that. */

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import type { ProblemReport } from '../../base/pure/problems/problem.ts';
import { isOperational } from '../../base/system/failures.ts';
import { recordOfPinned } from '../../cluster/catalog/pinned-rows.ts';
import { mayHave } from '../../cluster/catalog/placement/placement.ts';
import type { Catalog, DatabaseRecord } from '../../cluster/catalog/records.ts';
import { SortedMap } from '../../cluster/catalog/sorted-map.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import { recoveryPathIn } from '../../cluster/databases/recovery.ts';
import { checkpointIn } from '../../database/history/checkpoint-moment.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { type RoomParts, RoomWatch } from './room.ts';
import { type PinStorage, SetAside } from './set-aside.ts';
import { type Demand, VolumePin } from './volume-pin.ts';

const LOOK_MS = 200;

/** Owns what the node pins: a `VolumePin` for each volume, and old groups of other databases. */
export class PinUpkeep {
  readonly room: RoomWatch;
  /** The groups whose logs must not grow, because their checkpoints are put off on a full disk. */
  readonly heldBack: Map<GroupId, VolumePin> = new Map();
  readonly #parts: Parts & PinStorage;
  readonly #volumes = new Map<string, VolumePin>();
  /** By lineage, the databases outside volumes that wait for the copy of a load or restore. */
  readonly #databases = new Map<GroupId, SetAside>();
  /** The pins that may have work, and those of them whose work is under way. */
  readonly #unsettled = new Set<VolumePin>();
  readonly #settling = new Set<VolumePin>();
  /** The groups for which setting aside has failed, with the records that say whose they are. */
  readonly #unsaved = new Map<GroupId, DatabaseRecord>();
  #seen: Catalog['volumes'] = new SortedMap();

  constructor(parts: RoomParts & PinStorage) {
    const { scope, logger, files } = parts;
    this.#parts = parts;
    this.room = new RoomWatch(parts);
    for (const row of files.rows.values()) this.setAsideOf(recordOfPinned(row));
    scope.onStop(problemsOf(logger).watch(() => this.#problems()));
    scope.spawn(this.#run());
  }

  /** Whether the node has yet to end its recovery. */
  get isRecovering(): boolean {
    const { disk, storage } = this.#parts.node.opened;
    return disk.exists(recoveryPathIn(storage.directory.path));
  }

  /** Returns null if the group belongs to no volume, or this node has all that there is. */
  pinOf(record: DatabaseRecord): VolumePin | null {
    const volume = volumeOf(record);
    return volume === null || this.#isAlone ? null : this.#pinOfVolume(volume);
  }

  setAsideOf(record: DatabaseRecord): SetAside {
    const volume = volumeOf(record);
    if (volume !== null) return this.#pinOfVolume(volume).setAside;
    const { lineage } = record;
    const setAside =
      this.#databases.get(lineage) ?? this.#restore((one) => one.lineage === lineage);
    this.#databases.set(lineage, setAside);
    return setAside;
  }

  /** Whether a group that has ended may belong to the last consistent state. */
  mayNeed(record: DatabaseRecord): boolean {
    if (this.#isAlone) return false;
    const pin = this.pinOf(record);
    if (pin !== null) return pin.metadata !== undefined && !pin.isGivenUp;
    return !this.#parts.files.notes.has(record.lineage) && this.#awaitsCopy(record.lineage);
  }

  /** Keeps working for a step that cannot go on yet. */
  putOff(pin: VolumePin, demand: Demand): void {
    pin.demands.set(demand.group, demand);
    this.#unsettled.add(pin);
  }

  /** Call it when a group has been set aside. */
  watch(record: DatabaseRecord): void {
    const pin = this.pinOf(record);
    if (pin !== null) this.#unsettled.add(pin);
  }

  /** Call it when a snapshot replaces a group. */
  onReplaced(record: DatabaseRecord): void {
    this.pinOf(record)?.suspend();
    this.watch(record);
  }

  holdBack(pin: VolumePin, group: GroupId): void {
    this.heldBack.set(group, pin);
    this.room.note(group);
  }

  noteLack(record: DatabaseRecord): void {
    this.#unsaved.set(record.id, record);
    this.room.note(record.id);
  }

  /** Call it when the files of a group change. */
  onProgress(group: GroupId): void {
    this.heldBack.delete(group);
    this.#unsaved.delete(group);
    this.room.clear(group);
  }

  onRemoved(group: GroupId): void {
    this.onProgress(group);
    for (const pin of this.#unsettled) pin.demands.delete(group);
  }

  /** Deletes what is kept for the volume or database of a group, and reports that problem. */
  async giveUp(record: DatabaseRecord): Promise<void> {
    const { files, scope, logger } = this.#parts;
    const pin = this.pinOf(record);
    const setAside = this.setAsideOf(record);
    const lineage = pin?.metadata?.lineage ?? record.lineage;
    pin?.giveUp();
    this.watch(record);
    problemsOf(logger).refresh();
    // The note may fit only after the release.
    const note = (): Promise<void> =>
      setAside.run(() => files.saveNote(lineage, { kind: 'given up' }));
    const isNoted = await scope.succeeds(note(), isOperational);
    problemsOf(logger).refresh();
    await setAside.release().catch(scope.tolerate(isOperational));
    if (!isNoted) await note().catch(scope.tolerate(isOperational));
  }

  get #isAlone(): boolean {
    const { members, incarnation } = this.#parts.node;
    return members.length === 1 && members[0]?.incarnation === incarnation;
  }

  #pinOfVolume(volume: string): VolumePin {
    const known = this.#volumes.get(volume);
    if (known !== undefined) return known;
    const setAside = this.#restore((one) => volumeOf(one) === volume);
    const pin = new VolumePin(this.#parts, volume, setAside);
    this.#volumes.set(volume, pin);
    this.#unsettled.add(pin);
    return pin;
  }

  /** Finds what an earlier process has set aside. */
  #restore(isOwn: (record: DatabaseRecord) => boolean): SetAside {
    const row = this.#parts.files.rows.values().find((one) => isOwn(recordOfPinned(one)));
    return new SetAside(this.#parts, row?.anchor ?? null);
  }

  async #run(): Promise<void> {
    const { scope, agent, node } = this.#parts;
    for (; !scope.isStopped; await scope.sleep(LOOK_MS)) {
      if (!agent.hasMatched || node.opened.disks.hangs) continue;
      await this.#look().catch(scope.tolerate(isOperational));
    }
  }

  async #look(): Promise<void> {
    const { agent, files, scope } = this.#parts;
    this.#followVolumes(this.#isAlone ? new SortedMap() : agent.catalog.volumes);
    for (const pin of this.#unsettled) {
      if (this.#isAlone || pin.metadata === undefined) pin.forget();
      else if (pin.isSettled) this.#unsettled.delete(pin);
      else if (pin.isDue && !this.#settling.has(pin)) {
        this.#settling.add(pin);
        scope.spawn(pin.settle().finally(() => this.#settling.delete(pin)));
      }
    }
    this.#followRoom();
    await this.#giveWayIfNeeded();
    const hasFiles = files.rows.size + files.notes.size > 0;
    if (agent.isCurrent && (hasFiles || this.#unsettled.size > 0)) await this.#releaseEnded();
  }

  /** Gives each new volume a pin, and so a first proof. */
  #followVolumes(volumes: Catalog['volumes']): void {
    const earlier = this.#seen;
    this.#seen = volumes;
    for (const id of volumes.changedSince(earlier)) {
      const record = volumes.get(id) ?? earlier.get(id);
      const volume = record && record.name !== null ? metadataVolumeOf(record.settings) : null;
      if (record === undefined || volume === null) continue;
      const pin = this.#pinOfVolume(volume);
      const isNew = (earlier.get(id)?.name ?? null) === null;
      if (isNew && this.#parts.files.notes.get(record.lineage)?.kind === 'given up') pin.giveUp();
      this.#unsettled.add(pin);
    }
  }

  #followRoom(): void {
    const { space } = this.#parts.node.opened;
    for (const [group, pin] of this.heldBack) {
      const bytes = this.#parts.node.machines.get(group)?.bytes ?? 0;
      const hasRoom = space.freeBytes - bytes >= FREE_BYTES.history;
      if (hasRoom || pin.isGivenUp || !pin.demands.has(group)) this.onProgress(group);
      else this.room.note(group);
    }
  }

  async #giveWayIfNeeded(): Promise<void> {
    const needed: GroupId[] = [];
    for (const group of this.room.stuck)
      if (this.#inTheWayOf(group).length > 0 && (await this.room.isNeeded(group)))
        needed.push(group);
    const isReplaceable = needed.length > 0 ? await this.room.findReplaceable() : null;
    if (isReplaceable === null) return;
    for (const group of needed) {
      const records = this.#inTheWayOf(group).filter(isReplaceable);
      for (const record of records) await this.giveUp(record);
      if (records.length > 0) this.onProgress(group);
    }
  }

  /** Returns a group of each volume or database whose pin keeps a group from going on. */
  #inTheWayOf(group: GroupId): DatabaseRecord[] {
    const { files } = this.#parts;
    const anchors = files.rows.values().filter(({ id, anchor }) => id === anchor);
    // The blobs of deleted files wait for a demand of the metadata.
    const keepingBlobs = this.#unsettled
      .values()
      .flatMap(({ metadata, demands }) => (metadata && demands.has(metadata.id) ? [metadata] : []));
    const own = this.#unsaved.get(group) ?? this.heldBack.get(group)?.metadata;
    const all = [...anchors.map(recordOfPinned), ...keepingBlobs, ...(own ? [own] : [])];
    return all.filter((record) => this.pinOf(record)?.isGivenUp !== true);
  }

  /** Deletes what no living volume or database needs. A recovery needs all until it has ended. */
  async #releaseEnded(): Promise<void> {
    const { agent, files } = this.#parts;
    if (files.rows.size + files.notes.size > 0 && this.isRecovering) return;
    for (const pin of this.#unsettled) {
      if ((!this.#isAlone && pin.metadata !== undefined) || pin.hasFrozen) continue;
      this.#volumes.delete(pin.volume);
      this.#unsettled.delete(pin);
      await pin.setAside.release();
    }
    for (const [lineage, setAside] of this.#databases) {
      if (this.#awaitsCopy(lineage)) continue;
      this.#databases.delete(lineage);
      await setAside.release();
    }
    for (const lineage of files.notes.keys()) {
      const isOfVolume = agent.catalog.volumes.values().some((one) => one.lineage === lineage);
      if (this.#isAlone || !(isOfVolume || this.#awaitsCopy(lineage)))
        await new SetAside(this.#parts, null).run(() => files.removeNote(lineage));
    }
  }

  /** Whether a database lives on in a group whose first state this node has yet to get. */
  #awaitsCopy(lineage: GroupId): boolean {
    const { agent, node, groups } = this.#parts;
    const { disk } = node.opened;
    const record = this.#livingOf(lineage, agent.catalog);
    if (record === undefined || this.#isAlone) return false;
    if (record.placement !== null && !mayHave(record.placement).includes(node.incarnation))
      return false;
    const path = `${groups.directoryOf(record.id)}/main.state`;
    try {
      return !disk.exists(path) || checkpointIn(disk, path).index < record.begins;
    } catch (error) {
      // While the file cannot be read, the old state stays.
      return this.#parts.scope.expect(error, isOperational);
    }
  }

  #livingOf(lineage: GroupId, { databases }: Catalog): DatabaseRecord | undefined {
    return databases.values().find((one) => one.lineage === lineage && one.name !== null);
  }

  /** `RoomWatch` remembers a lack for a while, also if the log has let the replica catch up. */
  #hasGoneOn(group: GroupId): boolean {
    if (this.heldBack.has(group) || this.#unsaved.has(group)) return false;
    const { requests, groups } = this.#parts.node.host;
    const replica = group === CLUSTER_GROUP ? requests.replica : groups.replica(group);
    return replica?.room.isBehind === false;
  }

  *#problems(): Generator<ProblemReport> {
    const { agent, files } = this.#parts;
    for (const { volume, isGivenUp, isDoubted } of this.#unsettled)
      if (isGivenUp) yield lostState('volume', volume);
      else if (isDoubted) yield doubtedState(volume);
    for (const [lineage, { kind }] of files.notes) {
      const record = kind === 'given up' ? this.#livingOf(lineage, agent.catalog) : undefined;
      if (record !== undefined && volumeOf(record) === null)
        yield lostState('database', String(record.name));
    }
    const behind = this.room.stuck.filter((group) => !this.#hasGoneOn(group));
    const records = behind.flatMap((group) => this.#inTheWayOf(group));
    for (const subject of new Set(records.map((one) => volumeOf(one) ?? String(one.name)))) {
      const message =
        `This node stays behind with its last consistent state of ${subject}, ` +
        'because its disk has no room for a newer one beside it';
      yield { kind: 'behind-for-room', subject, message };
    }
  }
}

function doubtedState(subject: string): ProblemReport {
  const message =
    'This node has given up a large transaction for lack of disk space, ' +
    `and its last consistent state of the volume ${subject} may have needed that`;
  return { kind: 'consistent-state-lost', subject, message };
}

function lostState(kind: 'volume' | 'database', subject: string): ProblemReport {
  const message =
    `This node has given up its last consistent state of the ${kind} ${subject}, ` +
    'for lack of disk space';
  return { kind: 'consistent-state-lost', subject, message };
}
