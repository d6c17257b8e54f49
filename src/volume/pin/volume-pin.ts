/**
 * The pin of one volume: the newest state that this node has proven consistent. It lives in memory,
 * because the files keep that state by themselves, and `recover` finds it again.
 *
 * - The pin only moves forward, and only when a step waits for that.
 * - While groups are set aside, the pin stays. It moves after their release is durable.
 * - A process does not know the pin of an earlier one. If it gives up entries before its own first
 *   proof, it keeps all else, and reports its doubt until the next proof.
 */

import { assert } from '../../base/pure/assert.ts';
import { CleanupStack } from '../../base/pure/cleanup-stack.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { RetryPauses } from '../../base/pure/polling.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { isOperational } from '../../base/system/failures.ts';
import { Serial } from '../../base/system/serial.ts';
import { metadataDatabaseOf } from '../../cluster/catalog/names.ts';
import type { Catalog, DatabaseRecord } from '../../cluster/catalog/records.ts';
import { type Parts, STEP_MS } from '../../cluster/control/parts.ts';
import type { PinNote } from '../../database/pinned/files.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseToken } from '../core/protocol.ts';
import { recordsOf } from '../tables/databases.ts';
import { caughtUpState, endOf } from './catch-up.ts';
import { type Holding, holdingOf, notedPositions } from './proof.ts';
import { readPositions, readSavedPositions } from './read-positions.ts';
import type { PinStorage, SetAside } from './set-aside.ts';

/** A tenure stores its positions within a second of a commit. */
const QUIET_MS = 1500;

const CATCH_UP_PAUSES = { pauseMs: QUIET_MS, pauseMsMax: 30_000 };

/** A step that destroys the states of `group` before `index`. */
export interface Demand {
  readonly group: GroupId;
  readonly index: Index;
  /** The number of the first sample that was taken after the step had asked. */
  readonly sample: number;
}

/** A state that the metadata database has had on this node. */
interface Sample {
  readonly number: number;
  readonly group: GroupId;
  readonly index: Index;
  readonly positions: ReadonlyMap<DatabaseToken, Index>;
  readonly isNoted: boolean;
}

/** The groups of a sample, each with its position. */
type Placed = Map<GroupId, { readonly index: Index; readonly holding: Holding }>;

/** The named groups of a volume, as they are in `of`. */
interface VolumeRecords {
  readonly of: Catalog['volumes'];
  readonly metadata: DatabaseRecord | undefined;
  readonly files: ReadonlyMap<DatabaseToken, DatabaseRecord>;
}

/** Proves states of a volume, and says which steps they allow. */
export class VolumePin {
  readonly volume: string;
  readonly setAside: SetAside;
  /** The steps that were put off, by their groups. */
  readonly demands: Map<GroupId, Demand> = new Map();
  readonly #parts: Parts & PinStorage;
  /** The groups whose files are being set aside, or replaced after that. */
  readonly #frozen = new Set<GroupId>();
  readonly #steps = new Serial();
  readonly #catchUpPauses = new RetryPauses(CATCH_UP_PAUSES);
  #proven: { readonly number: number; readonly groups: Placed } | null = null;
  /** The groups of the last proof, for as long as the node keeps that state. */
  #kept: Placed | null = null;
  /** How far a doubt of this process has got on its way into the volume's note. */
  #doubt: 'none' | 'saving' | 'unsaved' | 'saved' = 'none';
  /** The sample that the files have yet to reach. */
  #awaited: Sample | null = null;
  #samples = 0;
  /** Set while the pin is given up. No proof counts before the node has caught up. */
  #givenUp: { hasCaughtUp: boolean } | null = null;
  /** The last positions that were read, and since when the metadata has had them. */
  #read: { readonly key: string; readonly positions: Sample['positions'] } | null = null;
  #catchUpAt = Infinity;
  #listed: VolumeRecords | null = null;

  constructor(parts: Parts & PinStorage, volume: string, setAside: SetAside) {
    this.#parts = parts;
    this.volume = volume;
    this.setAside = setAside;
  }

  /** It is the catalog's, because a node that is behind may not have begun to hold that group. */
  get metadata(): DatabaseRecord | undefined {
    return this.#records.metadata;
  }

  get isGivenUp(): boolean {
    return this.#givenUp !== null;
  }

  /** Whether the node has given up entries that the pinned state may have needed. */
  get isDoubted(): boolean {
    return this.#doubt !== 'none' || this.#note?.isDoubted === true;
  }

  /** Whether the node holds something back, or has no consistent state. */
  get isPressing(): boolean {
    return this.demands.size > 0 || !this.setAside.isEmpty || this.isGivenUp || this.isDoubted;
  }

  get isSettled(): boolean {
    return this.#proven !== null && !this.isPressing;
  }

  /** Whether `settle` has anything to do. A volume that sleeps needs no proof yet. */
  get isDue(): boolean {
    const { clock, groups } = this.#parts;
    const { metadata } = this;
    if (this.isPressing || clock.now() >= this.#catchUpAt) return true;
    return metadata !== undefined && groups.hasReplayed(metadata.id);
  }

  demand(group: GroupId, index: Index): Demand {
    return { group, index, sample: this.#samples + 1 };
  }

  /** Whether the pinned state needs nothing that the step destroys. */
  allows({ group, index, sample }: Demand): boolean {
    if (this.metadata === undefined || this.isGivenUp) return true;
    if (this.#proven === null) return false;
    const pinned = this.#proven.groups.get(group);
    // The metadata may have begun to name the group after an earlier sample.
    return pinned === undefined ? this.#proven.number >= sample : pinned.index >= index;
  }

  /** Says whether the pinned state needs entries of a group after `after`. */
  needOfLog(group: GroupId, after: Index): 'none' | 'possible' | 'certain' | 'ask again' {
    const { node, groups } = this.#parts;
    const { metadata } = this;
    if (metadata === undefined || this.isGivenUp || this.setAside.has(group)) return 'none';
    if (this.#kept !== null && (this.#kept.get(group)?.index ?? 0) <= after) return 'none';
    groups.wake(metadata.id);
    const machine = node.machines.get(metadata.id);
    const mayOpen = node.held.has(metadata.id) && !node.opened.space.unopened.has(metadata.id);
    if (machine === undefined && mayOpen) return 'ask again';
    // The checkpoint is the oldest state of the metadata, unless another is set aside.
    const oldest = machine && !this.setAside.has(metadata.id) ? readSavedPositions(machine) : null;
    for (const [token, position] of oldest ?? [])
      if (this.#records.files.get(token)?.id === group && position > after) return 'certain';
    return 'possible';
  }

  /** Call it before giving up entries that may be needed. Returns false until that is noted. */
  doubt(): boolean {
    this.forget();
    if (this.#doubt === 'none') this.#parts.scope.spawn(this.#saveDoubt());
    return this.#doubt !== 'saving';
  }

  /** Whether the next proof needs further entries of a group. */
  awaits(group: GroupId): boolean {
    if (this.#awaited === null) return group === this.metadata?.id;
    return this.#place(this.#awaited).get(group)?.holding === 'awaited';
  }

  get hasFrozen(): boolean {
    return this.#frozen.size > 0;
  }

  isFrozen(group: GroupId): boolean {
    return this.#frozen.has(group);
  }

  /** Keeps the pin where it is until the result is disposed. Only a later sample counts then. */
  freeze(group: GroupId): Disposable {
    assert(!this.#frozen.has(group), () => `Group ${group} is frozen already`);
    this.#frozen.add(group);
    const thaw = new CleanupStack();
    thaw.defer(() => {
      this.#frozen.delete(group);
      this.#awaited = null;
    });
    return thaw;
  }

  /** Call it when the pinned state may be gone. */
  forget(): void {
    this.#kept = null;
    this.suspend();
  }

  /** Allows no step until the next proof. Call it when a part of the pinned state is set aside. */
  suspend(): void {
    this.#proven = null;
    this.#awaited = null;
  }

  /** Allows all steps, until the node has caught up. */
  giveUp(): void {
    this.#givenUp = { hasCaughtUp: false };
    this.#doubt = 'none';
    this.demands.clear();
    this.forget();
  }

  /** Moves the pin if the files allow that. It never rejects for the state of the node. */
  async advance(): Promise<void> {
    const step = this.#steps.run(() => this.#advance());
    await step.catch(this.#parts.scope.tolerate(isOperational));
  }

  /** The part of `advance` that needs no I/O, for a node that stops. */
  advanceNow(): void {
    if (!this.setAside.isEmpty || !this.#steps.isIdle) return;
    const sample = this.#provenSample();
    if (sample !== null) this.#adopt(sample);
  }

  /** Like `advance`, but also asks the leaders if that is needed. */
  async settle(): Promise<void> {
    const { clock, scope } = this.#parts;
    if (this.#doubt === 'unsaved') await this.#saveDoubt();
    if (this.#givenUp?.hasCaughtUp === false)
      await this.#catchUp().catch(scope.tolerate(isOperational));
    await this.advance();
    if (this.isSettled || clock.now() < this.#catchUpAt) return;
    await this.#noteCaughtUpState().catch(scope.tolerate(isOperational));
    this.#catchUpAt = clock.now() + this.#catchUpPauses.next();
    await this.advance();
  }

  get #note(): PinNote | undefined {
    const { metadata } = this;
    return metadata && this.#parts.files.notes.get(metadata.lineage);
  }

  /** The note may fit only after the entries have gone, so `settle` tries again. */
  async #saveDoubt(): Promise<void> {
    const { files, scope, logger } = this.#parts;
    const { metadata } = this;
    if (metadata === undefined) return;
    this.#doubt = 'saving';
    problemsOf(logger).refresh();
    const saving = this.setAside.run(() => files.saveNote(metadata.lineage, doubted(this.#note)));
    const isSaved = await scope.succeeds(saving, isOperational);
    if (this.#doubt === 'saving') this.#doubt = isSaved ? 'saved' : 'unsaved';
  }

  async #catchUp(): Promise<void> {
    const givenUp = this.#givenUp;
    await this.#parts.agent.catchUp(STEP_MS);
    const { metadata } = this;
    if (metadata === undefined) return;
    for (const record of this.#recordsWith(metadata)) await endOf(this.#parts, record);
    if (givenUp !== null) givenUp.hasCaughtUp = true;
  }

  async #noteCaughtUpState(): Promise<void> {
    const { files } = this.#parts;
    const read = this.#read;
    if (read === null) return;
    const state = await caughtUpState(this.#parts, this.volume, [...read.positions.keys()]);
    // The node may only have been behind.
    await this.advance();
    const { metadata } = this;
    if (state === null || metadata?.id !== state.group || this.isSettled) return;
    if (this.#sample() === null || this.#read !== read) return;
    await this.setAside.run(() => files.saveNote(metadata.lineage, { kind: 'state', ...state }));
    this.#awaited = null;
  }

  #recordsWith(metadata: DatabaseRecord): DatabaseRecord[] {
    return [metadata, ...this.#records.files.values()];
  }

  /** Listing them walks the databases of all volumes, so the list is kept. */
  get #records(): VolumeRecords {
    const { catalog } = this.#parts.agent;
    if (this.#listed?.of === catalog.volumes) return this.#listed;
    const name = metadataDatabaseOf(this.volume);
    const metadata = catalog.volumes.values().find((record) => record.name === name);
    this.#listed = { of: catalog.volumes, metadata, files: recordsOf(catalog, this.volume) };
    return this.#listed;
  }

  async #advance(): Promise<void> {
    const { agent, groups, files, scope } = this.#parts;
    const { metadata } = this;
    if (metadata === undefined || scope.isStopped) return;
    if (this.isPressing && this.#awaited === null) groups.wake(metadata.id);
    if (!this.isPressing && !groups.hasReplayed(metadata.id)) return;
    for (const { id } of this.#recordsWith(metadata)) await groups.learn(id);
    const sample = this.#provenSample();
    // An outdated catalog may lack the operation for which a group was set aside.
    if (sample === null || (!this.setAside.isEmpty && !agent.isCurrent)) return;
    await this.setAside.release();
    // A snapshot may have come meanwhile.
    if (!this.setAside.isEmpty || this.#provenSample() !== sample) return;
    this.#adopt(sample);
    const note = this.#note;
    if (!sample.isNoted && note !== undefined)
      await this.setAside.run(() => files.removeNote(metadata.lineage));
    else if (note?.kind === 'state' && note.isDoubted === true)
      await this.setAside.run(() =>
        files.saveNote(metadata.lineage, { ...note, isDoubted: false }),
      );
  }

  /** Returns the awaited sample if the node has all of it. Takes a new one if that is no use. */
  #provenSample(): Sample | null {
    if (this.hasFrozen || this.#givenUp?.hasCaughtUp === false) return null;
    if (this.#awaited === null || this.#holdingOf(this.#awaited) === 'gone')
      this.#awaited = this.#sample();
    if (this.#awaited === null) return null;
    const holding = this.#holdingOf(this.#awaited);
    if (holding === 'held') return this.#awaited;
    if (holding === 'gone') this.#awaited = null;
    else
      for (const [group, placed] of this.#place(this.#awaited))
        if (placed.holding === 'awaited') this.#parts.groups.wake(group);
    return null;
  }

  #adopt(sample: Sample): void {
    this.#proven = { number: sample.number, groups: this.#place(sample) };
    this.#kept = this.#proven.groups;
    this.#awaited = null;
    this.#givenUp = null;
    this.#doubt = 'none';
    for (const demand of this.demands.values())
      if (this.allows(demand)) this.demands.delete(demand.group);
  }

  /** Returns the present state of the metadata, or null if this node lacks it. */
  #sample(): Sample | null {
    const { node, groups, files, clock } = this.#parts;
    const { metadata } = this;
    const machine = metadata && node.machines.get(metadata.id);
    if (metadata === undefined || machine === undefined) return null;
    const { id: group, begins, lineage } = metadata;
    if (!groups.hasReplayed(group) || machine.applied < begins) return null;
    // An earlier process may have deleted blobs that only the entries given up make garbage.
    if (this.isDoubted && groups.hasGivenUp(group)) return null;
    const state = { group, index: machine.changedIndex, lastCommit: machine.replies.lastIndex };
    const key = `${group} ${state.lastCommit}`;
    if (this.#read?.key !== key) {
      this.#read = { key, positions: readPositions(machine) };
      this.#catchUpPauses.reset();
      this.#catchUpAt = clock.now() + QUIET_MS;
    }
    const noted = notedPositions(files.notes.get(lineage), state);
    const positions = noted ?? this.#read.positions;
    return { ...state, number: ++this.#samples, positions, isNoted: noted !== null };
  }

  #holdingOf(sample: Sample): Holding {
    const placed = this.#place(sample);
    const holdings = placed
      .values()
      .map(({ holding }) => holding)
      .toArray();
    if (placed.size <= sample.positions.size || holdings.includes('gone')) return 'gone';
    return holdings.includes('awaited') ? 'awaited' : 'held';
  }

  /** Leaves out the databases that the catalog no longer has. */
  #place({ group, index: metadataIndex, positions }: Sample): Placed {
    const { groups } = this.#parts;
    const records = this.#records.files;
    const placed: Placed = new Map();
    const add = (record: DatabaseRecord | undefined, index: Index): void => {
      if (record !== undefined)
        placed.set(record.id, {
          index,
          holding: holdingOf(record, index, groups.rangeOf(record.id)),
        });
    };
    if (this.metadata?.id === group) add(this.metadata, metadataIndex);
    for (const [token, position] of positions) add(records.get(token), position);
    return placed;
  }
}

/** A noted state may be the pinned one, so it stays in the note. */
function doubted(note: PinNote | undefined): PinNote {
  return note?.kind === 'state' ? { ...note, isDoubted: true } : { kind: 'doubt', isDoubted: true };
}
