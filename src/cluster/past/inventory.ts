/** What this node has of the past of a group. It is read from the files, and wakes no database. */

import { fileBytes } from '../../base/disk/free-space.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { checkpointIn, NO_CHECKPOINT } from '../../database/history/checkpoint-moment.ts';
import type { Moment } from '../../database/history/moment.ts';
import { Pace } from '../../database/history/pace.ts';
import { blocksOf, openRetired, sealOf } from '../../database/history/past.ts';
import { type IndexRange, joinRanges, OPEN_END } from '../../database/history/ranges.ts';
import {
  type RecordedHistory,
  recordedIn,
  usableSegments,
} from '../../database/history/segments.ts';
import { moved } from '../../database/state/failure.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseRecord } from '../catalog/records.ts';
import type { Parts } from '../control/parts.ts';
import { whenRemoved } from '../history/local-history.ts';
import type { LastState } from './messages.ts';

const EVERYTHING: readonly IndexRange[] = [{ from: 0, to: OPEN_END }];

/** The parts of a node, and the signal that it stops. */
export type PastParts = Parts & { readonly signal: AbortSignal };

/** A node fetches as if it lacked its condemned files, but offers what is left of them. */
export type CountedFiles = 'all' | 'intact';

/** The node's own recording at one moment, with the fetched files that it has now. */
export class PastInventory {
  readonly record: DatabaseRecord;
  readonly recorded: RecordedHistory;
  /** The last entry that the node has. */
  readonly end: Index;
  /** Null unless the group has ended, and the node has some state of it. */
  readonly last: LastState | null;
  readonly #parts: Parts;
  readonly #checkpointMs: number;
  readonly #counted: CountedFiles;

  constructor(
    parts: Parts,
    found: Pick<PastInventory, 'record' | 'recorded' | 'end' | 'last'> & {
      checkpointMs: number;
      counted: CountedFiles;
    },
  ) {
    this.#counted = found.counted;
    this.#parts = parts;
    this.#checkpointMs = found.checkpointMs;
    this.record = found.record;
    this.recorded = found.recorded;
    this.end = found.end;
    this.last = found.last;
  }

  /** @throws {QuorliteError} `moved`, `disk` */
  static async take(
    parts: PastParts,
    record: DatabaseRecord,
    counted: CountedFiles = 'intact',
  ): Promise<PastInventory> {
    const { history: store, machines } = parts.node;
    const { disk, path } = store.options;
    const { id: group, endedMs, header } = record;
    const listed = counted === 'all' ? store : { blocks: store.intactBlocks.bind(store) };
    const source = { store: listed, group, pace: new Pace(parts.clock, parts.signal) };
    if (endedMs !== null) await whenRemoved(parts, group);
    // Opening completes a checkpoint that the removal has interrupted.
    if (endedMs !== null && disk.exists(`${path}/${group}.state.next`))
      (await openRetired(store, group))[Symbol.dispose]();
    await store.learn(group, source.pace);
    if (store.isReplacing(group)) throw moved();
    const recorder = machines.get(group)?.recorder ?? null;
    recorder?.flush();
    const applied = recorder?.last.index ?? 0;
    const lacksState = counted === 'intact' && store.damage.isLastStateCondemned(group);
    const saved = lacksState ? NO_CHECKPOINT : savedStateOf(parts, group);
    const { index: checkpoint, clockMs: checkpointMs } = saved;
    const recorded = recordedIn(await blocksOf(source), checkpoint);
    const end = Math.max(recorded.tail.to, applied);
    const found = { record, recorded, checkpointMs, counted, end };
    if (endedMs === null || found.end === 0)
      return new PastInventory(parts, { ...found, last: null });
    const seal = (await sealOf(source, header.revision))?.index ?? Infinity;
    const last = {
      checkpoint,
      bytes: fileBytes(disk, `${path}/${group}.db`),
      seal: seal <= found.end ? seal : null,
      undo: store.undoOf(group)?.kind ?? null,
    };
    return new PastInventory(parts, { ...found, last });
  }

  /** The states that need no fetching. A living group gets its later ones from the log. */
  get history(): readonly IndexRange[] {
    const { id, endedMs } = this.record;
    if (!hasWindow(this.#parts, id)) return EVERYTHING;
    const { intervals, tail } = this.recorded;
    const stored = this.#parts.node.history.segments(id);
    const counted = stored.filter(({ isCondemned }) => this.#counted === 'all' || !isCondemned);
    const segments = usableSegments(this.recorded, counted);
    // The tail ends before `end` if the node has given up entries, or records none.
    const future = endedMs === null ? [{ from: this.end, to: OPEN_END }] : [];
    return joinRanges([...intervals, ...segments, tail, ...future]);
  }

  /** The same for the recorded changes. */
  get changes(): readonly IndexRange[] {
    const { node } = this.#parts;
    const { id, endedMs, settings } = this.record;
    if (endedMs !== null || !(settings.changes || node.keepsChanges)) return EVERYTHING;
    const unsaved = { from: this.recorded.tail.from, to: OPEN_END };
    return joinRanges([...node.formerChanges.filesOf(id), unsaved]);
  }

  /** Whether no other node can have anything that this one lacks and would keep. */
  get isWhole(): boolean {
    const { history: store } = this.#parts.node;
    const { id, begins, endedMs } = this.record;
    if (unbrokenFrom(this.changes) > begins) return false;
    if (!store.records(id) || !hasWindow(this.#parts, id)) return true;
    if (endedMs !== null && (this.last?.seal ?? null) === null) return false;
    const from = unbrokenFrom(this.history);
    if (from <= begins) return true;
    const oldest = store.oldest(id) ?? {
      index: this.recorded.tail.from,
      clockMs: this.#checkpointMs,
    };
    return from <= oldest.index && isBeforeWindow(this.#parts, id, oldest.clockMs);
  }
}

/** Returns the index from which the `joined` ranges have no gap. */
export function unbrokenFrom(joined: readonly IndexRange[]): Index {
  return joined.at(-1)?.from ?? OPEN_END;
}

/** Whether a group has a history that is neither switched off, erased nor expired. */
export function hasWindow(parts: Parts, group: GroupId): boolean {
  const keeping = parts.node.history.keepingOf(group);
  if (keeping === null || keeping.windowMs === 0) return false;
  return keeping.endedMs === null || !isBeforeWindow(parts, group, keeping.endedMs);
}

/** Whether the history of a group has expired up to this stamp. */
export function isBeforeWindow({ node }: Parts, group: GroupId, stampMs: number): boolean {
  return node.clock.isExpired(stampMs, node.history.keepingOf(group)?.windowMs ?? Infinity);
}

/** Returns the checkpoint of the group's `main.db`, wherever that is. */
export function savedStateOf({ node }: Parts, group: GroupId): Moment {
  const { disk, storage } = node.opened;
  const path = [
    `${storage.directory.path}/databases/${group}/main.state`,
    `${node.history.options.path}/${group}.state`,
  ].find((one) => disk.exists(one));
  return path === undefined ? NO_CHECKPOINT : checkpointIn(disk, path);
}
