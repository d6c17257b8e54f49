/** The reference of the model: what the nodes have committed, and in which order. */

import type { GroupId } from '../../../src/base/pure/ids.ts';
import type { Catalog, DatabaseRecord } from '../../../src/cluster/catalog/records.ts';
import { Recorder } from '../../../src/database/history/recorder.ts';
import { decodeEntry } from '../../../src/database/state/entry.ts';
import { CLUSTER_GROUP } from '../../../src/replication/host/node-ports.ts';
import type { BaseFile } from '../../../src/sqlite/pages/base-file.ts';
import { type CommitLabel, labelOf } from '../../../src/volume/tables/positions.ts';
import { intercept } from '../intercept.ts';
import { hasHappened, type Seen, type States } from '../states.ts';
import { type Content, contentOf } from './contents.ts';

/** A place in the order in which the simulator has run things. Infinity stands for never. */
export type Tick = number;

/** Whether a node has reached a state by its entry, or by a snapshot or its own checkpoint. */
export type Arrival = 'entry' | 'copy';

/** A state of a group, and when the first node has applied it. */
export interface Committed {
  readonly seen: Seen;
  readonly content: Content;
  readonly tick: Tick;
  readonly label: CommitLabel | null;
}

/** What the catalog has said about a group. */
export interface GroupLife {
  record: DatabaseRecord;
  readonly knownTick: Tick;
  /** When its operation was decided, and when that has given it a name. */
  decidedTick: Tick;
  namedTick: Tick;
  /** When its drop or replacement was decided, and when it has lost its name. */
  closedTick: Tick;
  endedTick: Tick;
  closedMs: number;
  /** Whether it has ever been on some nodes only. */
  wasPlaced: boolean;
}

/** Records the states and the lives of all groups, while `counts` holds. */
export class Commits {
  readonly lives: Map<GroupId, GroupLife> = new Map();
  /** The newest catalog that any node has read. */
  catalog: Catalog | null = null;
  /** Called for each node that reaches a state, in its process. */
  onReached: (group: GroupId, index: number, by: Arrival) => void = () => {};
  readonly #states = new Map<GroupId, Map<number, Committed>>();
  readonly #changes = new Map<GroupId, Committed[]>();
  readonly #appended = new Map<string, Tick>();
  #catalogIndex = -1;
  #tick = 0;
  /** The entry that is being applied. */
  #entry: Uint8Array | null = null;

  constructor(states: States, counts: () => boolean) {
    const onEntry = (data: Uint8Array | null): void => void (this.#entry = data);
    intercept(Recorder.prototype, 'take', (take) => {
      return function (this: Recorder, entry, state): void {
        onEntry(entry.data);
        take.call(this, entry, state);
        onEntry(null);
      };
    });
    states.observers.push((group, seen, pages) => {
      if (group !== CLUSTER_GROUP && counts()) this.#onState(group, seen, pages);
    });
  }

  tick(): Tick {
    return ++this.#tick;
  }

  /** Returns the states of a group, oldest first. */
  statesOf(group: GroupId): Committed[] {
    const all = [...(this.#states.get(group)?.values() ?? [])];
    return all.filter(({ seen }) => hasHappened(seen)).sort((a, b) => a.seen.index - b.seen.index);
  }

  /** Returns the first state of a group, and those that a transaction has made, oldest first. */
  changesOf(group: GroupId): readonly Committed[] {
    const changes = this.#changes.get(group) ?? [];
    for (let last = changes.at(-1); last && !hasHappened(last.seen); last = changes.at(-1))
      changes.pop();
    return changes;
  }

  /** Returns when a node has first written an entry with this index to its journal. */
  appendedTick(group: GroupId, index: number): Tick | undefined {
    return this.#appended.get(`${group} ${index}`);
  }

  onAppended(group: GroupId, index: number): void {
    const key = `${group} ${index}`;
    if (!this.#appended.has(key)) this.#appended.set(key, this.tick());
  }

  /** A node has read the catalog, which had at least this log index. */
  onCatalog(catalog: Catalog, { index, atMs }: { index: number; atMs: number }): void {
    if (index <= this.#catalogIndex) return;
    this.#catalogIndex = index;
    this.catalog = catalog;
    const tick = this.tick();
    const decided = catalog.operations.filter(
      ({ phase, kind }) => phase === 'decided' && kind !== 'rename',
    );
    for (const record of catalog.databases.values()) {
      const life = this.lives.get(record.id) ?? newLife(record, tick);
      this.lives.set(record.id, life);
      if (record.name !== null || life.namedTick === Infinity) life.record = record;
      life.wasPlaced ||= record.placement !== null;
    }
    for (const [id, life] of this.lives) {
      const isNamed = (catalog.databases.get(id)?.name ?? null) !== null;
      const hasEnded = !isNamed && life.namedTick < tick;
      if (isNamed) life.namedTick = Math.min(life.namedTick, tick);
      if (hasEnded) life.endedTick = Math.min(life.endedTick, tick);
      if (isNamed || decided.some(({ made }) => made === id))
        life.decidedTick = Math.min(life.decidedTick, tick);
      if (!hasEnded && !decided.some(({ old }) => old === id)) continue;
      life.closedTick = Math.min(life.closedTick, tick);
      life.closedMs = Math.min(life.closedMs, atMs);
    }
  }

  #onState(group: GroupId, seen: Seen, pages: BaseFile): void {
    const states = this.#states.get(group) ?? new Map<number, Committed>();
    this.#states.set(group, states);
    if (states.get(seen.index)?.seen !== seen) {
      const last = this.changesOf(group).at(-1);
      const isSame = last?.seen.sum === seen.sum;
      const content = isSame ? last.content : contentOf(pages);
      const state = { seen, content, tick: this.tick(), label: labelIn(this.#entry) };
      states.set(seen.index, state);
      if ((!isSame || state.label !== null) && seen.index > (last?.seen.index ?? -1)) {
        const changes = this.#changes.get(group) ?? [];
        this.#changes.set(group, changes);
        changes.push(state);
      }
    }
    this.onReached(group, seen.index, this.#entry === null ? 'copy' : 'entry');
  }
}

function newLife(record: DatabaseRecord, knownTick: Tick): GroupLife {
  const begun = { decidedTick: Infinity, namedTick: Infinity };
  const ended = { closedTick: Infinity, endedTick: Infinity, closedMs: Infinity };
  return { record, knownTick, ...begun, ...ended, wasPlaced: false };
}

function labelIn(data: Uint8Array | null): CommitLabel | null {
  const entry = data && decodeEntry(data);
  if (entry === null || entry === 'newer') return null;
  return entry.replies.map(labelOf).findLast((label) => label !== null) ?? null;
}
