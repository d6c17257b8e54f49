/**
 * Keeps a node from destroying its last consistent state of a volume or database before it has the
 * next one. A step that the pinned state does not need goes on. Any other waits for the pin to
 * move, or sets the group's old state aside first. docs/internals/ARCHITECTURE.md has the reasons.
 */

import { FREE_BYTES } from '../../base/disk/free-space.ts';
import { settled, type Task } from '../../base/disk/task.ts';
import { must } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import { hasCode, QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { RetryPauses } from '../../base/pure/polling.ts';
import { isOperational } from '../../base/system/failures.ts';
import { pinnedRowOf, recordOfPinned } from '../../cluster/catalog/pinned-rows.ts';
import type { DatabaseRecord } from '../../cluster/catalog/records.ts';
import { volumeOf } from '../../cluster/catalog/volume-rules.ts';
import type { Parts } from '../../cluster/control/parts.ts';
import type { PinGate } from '../../cluster/local/pin-gate.ts';
import { PinnedFiles, type PinnedRow } from '../../database/pinned/files.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Change } from '../../sqlite/pages/live-state.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';
import { lastCommitIn, LocalGroups } from './local-groups.ts';
import type { RoomParts } from './room.ts';
import type { PinStorage } from './set-aside.ts';
import { PinUpkeep } from './upkeep.ts';
import type { Demand, VolumePin } from './volume-pin.ts';

/** How long a step waits for the pin. A tenure stores its positions within a second. */
const WAIT_MS = 3000;
const LOOK_MS = 25;

/** Most waits last until the next positions, and frequent looks would cost CPU time. */
const WAIT_PAUSES = { pauseMs: LOOK_MS, pauseMsMax: 100 };

/** The pause before a retirement looks for room again. */
const AGAIN_MS = 250;

/** A log may grow to so many times its usual size, before its checkpoint is worth a copy. */
const LOG_FACTOR = 4;

/** On a nearly full disk, a log may grow only to this size. */
const SHORT_LOG_BYTES = 4_194_304;

/** The five gates of a node with data. */
export class Pins implements PinGate {
  readonly #parts: Parts & PinStorage;
  readonly #upkeep: PinUpkeep;
  /** The groups that have left the catalog, and whose directories are still here. */
  readonly #retiring = new Map<GroupId, DatabaseRecord>();
  /** Keeps the pins where they are until those directories have gone. */
  readonly #frozenUntilRemoval = new Map<GroupId, Disposable>();

  constructor(parts: RoomParts) {
    const { node, scope, clock, logger, random, agent, table } = parts;
    const { disk, storage } = node.opened;
    const files = new PinnedFiles({ disk, clock, dataPath: storage.directory.path });
    const groups = new LocalGroups(node);
    this.#parts = { node, scope, clock, logger, random, agent, table, files, groups };
    this.#upkeep = new PinUpkeep({ ...this.#parts, redundancy: parts.redundancy });
  }

  *admitChange(group: GroupId, { mark, changed }: Change): Task<void> {
    const record = this.#recordOf(group);
    if (record === undefined) return;
    if (changed === null) yield* this.#keepBase(record);
    else yield* this.#admitCheckpoint(record, mark);
    if (volumeOf(record) !== null) this.#parts.groups.noteChange(group, mark);
    if (changed === null) this.#upkeep.onReplaced(record);
    this.#upkeep.onProgress(group);
  }

  beforeSnapshot(group: GroupId): Promise<Disposable> | null {
    const record = this.#recordOf(group);
    const pin = record && this.#upkeep.pinOf(record);
    // One database is consistent by itself, and so is the snapshot that replaces it.
    if (record === undefined || !pin || pin.isGivenUp) return null;
    return pin.advance().then(() => this.#freeze(pin, record));
  }

  onNoRoom(group: GroupId): void {
    this.#upkeep.room.note(group);
  }

  mayGiveUp(group: GroupId, after: Index): boolean {
    const record = this.#recordOf(group);
    const pin = record && this.#upkeep.pinOf(record);
    if (record === undefined || !pin) return true;
    switch (pin.needOfLog(group, after)) {
      case 'none':
        return true;
      case 'ask again':
        return false;
      case 'certain':
        this.#upkeep.noteLack(record);
        return false;
      case 'possible':
        this.#upkeep.watch(record);
        return pin.doubt();
    }
  }

  holdsBack(group: GroupId): boolean {
    return this.#upkeep.heldBack.get(group)?.awaits(group) === false;
  }

  beforeRetirement(group: GroupId, given: PinnedRow | null, retire: () => void): void {
    const { scope, node, files } = this.#parts;
    if (this.#retiring.has(group)) return;
    // The catalog may have forgotten a group that an earlier process began to set aside.
    const row = given ?? files.rows.get(group);
    if (row === undefined) return retire();
    const record = recordOfPinned(row);
    if (!this.#upkeep.mayNeed(record)) return retire();
    this.#retiring.set(row.id, record);
    const retiring = this.#makeWayForRetirement(record).then(() => {
      if (scope.isStopped) return;
      // The last checkpoint, which would write these entries to the history, may be refused.
      node.machines.get(row.id)?.recorder?.flush();
      retire();
    });
    scope.spawn(retiring);
  }

  *beforeRemoval(group: GroupId): Task<void> {
    const record = this.#recordOf(group);
    if (record !== undefined) yield* this.#keepBase(record);
    this.#frozenUntilRemoval.get(group)?.[Symbol.dispose]();
    this.#frozenUntilRemoval.delete(group);
    this.#retiring.delete(group);
    this.#upkeep.onRemoved(group);
    this.#parts.groups.forget(group);
  }

  async beforeCollection(group: GroupId, index: Index): Promise<void> {
    // The plan of a recovery may go back to any state.
    if (this.#upkeep.isRecovering) throw notYet();
    const record = this.#recordOf(group);
    const pin = record && this.#upkeep.pinOf(record);
    if (!pin) return;
    const demand = pin.demand(group, index);
    await this.#waitFor(pin, demand);
    if (!pin.allows(demand)) throw notYet();
  }

  /** The decision and the end of this task are in one turn, so no proof comes between them. */
  *#admitCheckpoint(record: DatabaseRecord, mark: StateMark): Task<void> {
    const pin = this.#upkeep.pinOf(record);
    if (pin === null) return;
    const lastCommit = lastCommitIn(mark);
    // Headers and the entries of elections change no state.
    if (lastCommit === this.#parts.groups.lastSavedCommitOf(record.id)) return;
    const demand = pin.demand(record.id, lastCommit);
    if (this.#parts.scope.isStopped) pin.advanceNow();
    else if (!pin.allows(demand)) yield settled(this.#waitFor(pin, demand));
    while (!pin.allows(demand) && !pin.setAside.has(record.id)) yield* this.#copyAside(pin, record);
  }

  /** Resolves when the pin allows the step, or that has taken too long. */
  async #waitFor(pin: VolumePin, demand: Demand): Promise<void> {
    const { clock, scope } = this.#parts;
    // If an earlier step still waits, the pin is stuck, and one more look is enough.
    const deadline = clock.now() + (pin.demands.has(demand.group) ? LOOK_MS : WAIT_MS);
    const isOver = (): boolean =>
      pin.allows(demand) ||
      pin.isFrozen(demand.group) ||
      this.#retiring.has(demand.group) ||
      scope.isStopped;
    if (!isOver()) this.#upkeep.putOff(pin, demand);
    const pauses = new RetryPauses(WAIT_PAUSES);
    while (!isOver() && clock.now() < deadline) {
      await pin.advance();
      if (!isOver()) await scope.sleep(pauses.next());
    }
  }

  /** Frees a group from the pin by a copy, if its log has become too long to wait any further. */
  *#copyAside(pin: VolumePin, record: DatabaseRecord): Task<void> {
    const { node, scope } = this.#parts;
    const { id } = record;
    const logBytes = node.host.groups.replica(id)?.logBytes ?? 0;
    const stateBytes = node.machines.get(id)?.bytes ?? 0;
    const isLong = logBytes >= Math.max(LOG_FACTOR * node.options.compactBytes, stateBytes / 2);
    const { freeBytes, low } = node.opened.space;
    const isDue = isLong || low || (freeBytes < FREE_BYTES.history && logBytes >= SHORT_LOG_BYTES);
    if (!isDue || pin.isFrozen(id) || this.#retiring.has(id) || scope.isStopped) throw notYet();
    try {
      using _frozen = pin.freeze(id);
      yield settled(pin.setAside.saveLog(rowOf(record)));
      yield* pin.setAside.saveBase(id, 'copy');
    } catch (error) {
      if (hasCode(error, 'disk-full')) this.#upkeep.holdBack(pin, id);
      throw hasCode(error, 'disk-full') || scope.isStopped ? notYet() : error;
    }
    if (!pin.setAside.has(id)) throw notYet();
  }

  /** Saves the log of a group, and keeps the pin where it is until the result is disposed. */
  async #freeze(pin: VolumePin, record: DatabaseRecord): Promise<Disposable> {
    const { id } = record;
    // A copy may be under way, for a checkpoint.
    while (pin.isFrozen(id)) {
      await this.#parts.scope.sleep(LOOK_MS);
      this.#parts.scope.signal.throwIfAborted();
    }
    using undo = new CleanupStack();
    undo.use(pin.freeze(id));
    await this.#saveLog(record);
    return undo.move();
  }

  async #setAsideForRemoval(pin: VolumePin | null, record: DatabaseRecord): Promise<void> {
    if (pin === null) await this.#saveLog(record);
    else this.#frozenUntilRemoval.set(record.id, await this.#freeze(pin, record));
  }

  async #makeWayForRetirement(record: DatabaseRecord): Promise<void> {
    const { scope } = this.#parts;
    const pin = this.#upkeep.pinOf(record);
    const demand = pin?.demand(record.id, Infinity);
    for (; !scope.isStopped; await scope.sleep(AGAIN_MS)) {
      await pin?.advance();
      const isFree = !this.#upkeep.mayNeed(record) || (demand && pin?.allows(demand)) === true;
      if (isFree) return void this.#retiring.delete(record.id);
      if (await scope.succeeds(this.#setAsideForRemoval(pin, record), isOperational)) return;
      if (pin && demand) this.#upkeep.putOff(pin, demand);
    }
  }

  async #saveLog(record: DatabaseRecord): Promise<void> {
    try {
      await this.#parts.groups.learn(record.id);
      await this.#upkeep.setAsideOf(record).saveLog(rowOf(record));
    } catch (error) {
      if (hasCode(error, 'disk-full')) this.#upkeep.noteLack(record);
      throw error;
    } finally {
      this.#upkeep.watch(record);
    }
  }

  /** The log is gone already, so nothing is gained by refusing the step. */
  *#keepBase(record: DatabaseRecord): Task<void> {
    if (!this.#parts.files.awaitsBase(record.id)) return;
    try {
      yield* this.#upkeep.setAsideOf(record).saveBase(record.id, 'link');
    } catch (error) {
      if (!hasCode(error, 'disk-full')) throw error;
      yield settled(this.#upkeep.giveUp(record));
    }
  }

  /** Returns undefined for a group that has no name yet, and so no state that was ever used. */
  #recordOf(group: GroupId): DatabaseRecord | undefined {
    const record = this.#parts.agent.catalog.databases.get(group) ?? this.#retiring.get(group);
    if (record !== undefined && record.name !== null) return record;
    const row = this.#parts.files.rows.get(group);
    return row && recordOfPinned(row);
  }
}

function rowOf(record: DatabaseRecord): PinnedRow {
  return must(pinnedRowOf(record), () => `Group ${record.id} has no name`);
}

function notYet(): QuorliteError {
  return new QuorliteError(
    'not-ready',
    "this node's last consistent state still needs the old data",
  );
}
