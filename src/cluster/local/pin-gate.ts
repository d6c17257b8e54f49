import type { Task } from '../../base/disk/task.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { PinnedRow } from '../../database/pinned/files.ts';
import type { StateGuard } from '../../replication/host/state-guard.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { Change } from '../../sqlite/pages/live-state.ts';

/**
 * Five steps destroy a state of a group: a checkpoint, a snapshot, a retirement, the deletion of
 * blobs, and giving up entries. Each passes this gate first, so none silently takes what the last
 * consistent state needs.
 */
export interface PinGate extends StateGuard {
  /**
   * Runs before a checkpoint or a snapshot changes the files of a group.
   *
   * @throws {QuorliteError} `not-ready` if the checkpoint must be left for later
   */
  admitChange(group: GroupId, change: Change): Task<void>;
  /**
   * Calls `retire`, now or later, when the log of a dropped or replaced group may be deleted. `row`
   * is null if the catalog has no name for the group.
   */
  beforeRetirement(group: GroupId, row: PinnedRow | null, retire: () => void): void;
  /** Runs after that, before the directory of the group goes. */
  beforeRemoval(group: GroupId): Task<void>;
  /**
   * Resolves when the blobs may go that only states of a metadata database before `index` name.
   *
   * @throws {QuorliteError} `not-ready` if they must stay for now
   */
  beforeCollection(group: GroupId, index: Index): Promise<void>;
}

/** The gate of a node that is not a member yet, or stores no data. */
export const OPEN_GATE: PinGate = {
  beforeSnapshot: () => null,
  onNoRoom: () => {},
  mayGiveUp: () => true,
  holdsBack: () => false,
  *admitChange() {},
  beforeRetirement: (_group, _row, retire) => retire(),
  *beforeRemoval() {},
  beforeCollection: () => Promise.resolve(),
};
