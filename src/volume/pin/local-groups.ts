/** Says which states of its groups a running node can rebuild from their checkpoints and logs. */

import { finished } from '../../base/disk/task.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import { nullIf } from '../../base/system/failures.ts';
import type { DatabaseNode } from '../../cluster/local/database-node.ts';
import type { IndexRange } from '../../database/history/ranges.ts';
import { stateOf } from '../../database/state/metadata.ts';
import { endOf } from '../../replication/host/groups/sleep.ts';
import type { RestoredGroup } from '../../replication/host/node-ports.ts';
import type { Entry, Index } from '../../replication/raft/entry.ts';
import { isOutline } from '../../replication/raft/stored-entries.ts';
import { readStateFile } from '../../sqlite/pages/state-increments.ts';
import type { StateMark } from '../../sqlite/pages/state-record.ts';

/** A checkpoint, and the last commit in it. The states between the two have the same content. */
interface Saved {
  readonly index: Index;
  readonly lastCommit: Index;
}

/** The entries that a node has of a group: those after `start` up to `last`. */
interface LocalLog {
  readonly start: Index;
  readonly last: Index;
  /** The last entry that is both committed and durable here. */
  readonly certain: Index;
  entryAt(index: Index): Entry | undefined;
}

/** Returns the last commit of a volume's database. Each has an idempotency key, and so a reply. */
export function lastCommitIn(mark: StateMark | null): Index {
  return stateOf(mark).replies.lastIndex;
}

/** It wakes no group unless it must. */
export class LocalGroups {
  readonly #node: DatabaseNode;
  readonly #saved = new Map<GroupId, Saved>();
  readonly #endsAtStart: ReadonlyMap<GroupId, Index>;

  constructor(node: DatabaseNode) {
    const { storage } = node.opened;
    this.#node = node;
    this.#endsAtStart = new Map(
      storage.groups.map((id) => [id, endOf(storage.restored(id)).index]),
    );
  }

  /** Call it when a checkpoint or a snapshot is let through. Earlier states count as gone. */
  noteChange(group: GroupId, mark: StateMark): void {
    this.#saved.set(group, { index: mark.index, lastCommit: lastCommitIn(mark) });
  }

  forget(group: GroupId): void {
    this.#saved.delete(group);
  }

  /** Reads the checkpoint of a sleeping group, for `rangeOf`. */
  async learn(group: GroupId): Promise<void> {
    if (this.#savedOf(group) !== null) return;
    const { disk, clock } = this.#node.opened;
    const path = `${this.directoryOf(group)}/main.state`;
    // Only opening the database shows whether an interrupted checkpoint has taken effect.
    if (disk.exists(`${path}.next`)) return this.wake(group);
    if (!disk.exists(path)) return void this.#saved.set(group, { index: 0, lastCommit: 0 });
    const file = disk.open(path, 'existing');
    try {
      const state = await finished(readStateFile(file, clock)).catch(nullIf('corrupt'));
      if (state === null) this.wake(group);
      else if (!this.#saved.has(group)) this.noteChange(group, state.mark);
    } finally {
      file.close();
    }
  }

  /** Returns the states that the group's own files give. Null if that is unknown, or changing. */
  rangeOf(group: GroupId): IndexRange | null {
    const saved = this.#savedOf(group);
    const { start, certain } = this.#logOf(group);
    // The log has been reset for a snapshot, which is about to replace the checkpoint.
    if (saved === null || saved.index < start) return null;
    return { from: saved.lastCommit, to: Math.max(saved.index, certain) };
  }

  /** Returns the last commit in a group's checkpoint, if that is known. */
  lastSavedCommitOf(group: GroupId): Index | undefined {
    return this.#savedOf(group)?.lastCommit;
  }

  /** Whether the group is in memory, and has applied what an earlier process may have. */
  hasReplayed(group: GroupId): boolean {
    const replica = this.#node.host.groups.replica(group);
    if (replica === null || replica.applied < replica.core.first - 1) return false;
    return replica.applied >= Math.min(this.#endsAtStart.get(group) ?? 0, replica.core.last);
  }

  /** Whether a group has given up entries, and has yet to get them back. */
  hasGivenUp(group: GroupId): boolean {
    return (this.#node.host.groups.replica(group)?.room.givenUpEnd ?? null) !== null;
  }

  /**
   * Returns the log index of the state in a group's `main.db`. If that is unknown, as after an
   * interrupted checkpoint, it returns the start of the log, because all entries may be needed.
   */
  checkpointOf(group: GroupId): Index {
    const machine = this.#node.machines.get(group);
    const known = machine?.main.mark?.index ?? this.#saved.get(group)?.index;
    if (known !== undefined) return known;
    return machine === undefined ? this.#logOf(group).start : 0;
  }

  /** Returns the index after which a saved log must begin. */
  firstNeededOf(group: GroupId): Index {
    const checkpoint = this.checkpointOf(group);
    if (this.#node.machines.has(group)) return checkpoint;
    // The last checkpoint that was let through may have failed before the group closed.
    return Math.min(checkpoint, this.#logOf(group).start);
  }

  /** Whether the log of a group goes on from its checkpoint. */
  hasLog(group: GroupId): boolean {
    const { start, last } = this.#logOf(group);
    const checkpoint = this.checkpointOf(group);
    return start <= checkpoint && checkpoint < last;
  }

  /**
   * Yields the entries after `after` that the log has now, committed or not. It may pause.
   *
   * @throws {QuorliteError} `not-ready` if a checkpoint has removed some of them meanwhile
   */
  entriesOf(group: GroupId, after: Index): Generator<Entry> {
    // The range is fixed now, because the caller may wait for its disk before it reads.
    const { start, last } = this.#logOf(group);
    return this.#entriesBetween(group, after, after < start ? after : last);
  }

  *#entriesBetween(group: GroupId, after: Index, last: Index): Generator<Entry> {
    for (let index = after + 1; index <= last; index++) {
      // The group may have woken or fallen asleep, or a new leader may have cut its log.
      const log = this.#logOf(group);
      if (index <= log.start) throw new QuorliteError('not-ready', 'the log has moved on');
      const entry = log.entryAt(index);
      if (entry === undefined) return;
      yield entry;
    }
  }

  directoryOf(group: GroupId): string {
    return this.#node.opened.storage.directory.databaseLocation(group);
  }

  wake(group: GroupId): void {
    if (!this.#node.machines.has(group)) this.#node.host.groups.wake(group);
  }

  #savedOf(group: GroupId): Saved | null {
    const machine = this.#node.machines.get(group);
    const mark = machine?.main.mark ?? null;
    const known = this.#saved.get(group);
    if (mark !== null && mark.index > (known?.index ?? -1)) this.noteChange(group, mark);
    else if (machine !== undefined && known === undefined) return { index: 0, lastCommit: 0 };
    return this.#saved.get(group) ?? null;
  }

  #logOf(group: GroupId): LocalLog {
    const { host, storage } = this.#node.opened;
    const hosted = host.groups.all.get(group);
    if (hosted === undefined) {
      const log = storage.restored(group);
      return storedLog(log !== null && isOutline(log.entries) ? null : log);
    }
    if (hosted.open === null) return storedLog(hosted.log);
    const { core, room } = hosted.open.group.replica;
    const { first, last, commit, durable } = core.status();
    // A node without room may give up what it has not applied, so no proof may rely on that.
    const kept = room.unfinished?.after ?? last;
    const entryAt = (index: Index): Entry | undefined =>
      first <= index && index <= last ? core.entries(index - 1, index)[0] : undefined;
    return { start: first - 1, last, certain: Math.min(commit, durable, kept), entryAt };
  }
}

function storedLog(log: RestoredGroup | null): LocalLog {
  const start = log?.mark?.index ?? 0;
  return {
    start,
    last: endOf(log).index,
    certain: log?.commit ?? 0,
    entryAt: (index) => (index > start ? log?.entries.at(index - start - 1) : undefined),
  };
}
