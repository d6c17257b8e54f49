import type { GroupId } from '../../../base/pure/ids.ts';
import type { CompactedEntries } from '../../raft/compacted-entries.ts';
import type { Index } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';

/** The entries that are about to leave a log. */
export interface LeavingEntries {
  readonly replica: Replica;
  readonly through: Index;
  /** The size of a snapshot. */
  readonly stateBytes: number;
}

/** What a group uses of `MissedEntries`. */
export interface MissedPort {
  readonly isEnabled: boolean;
  keep(leaving: LeavingEntries, done: () => void): void;
  /** See `CompactionOptions.askOthers`. */
  askOthers(entries: Omit<LeavingEntries, 'stateBytes'>, done: (held: Index) => void): void;
  compactedOf(group: GroupId): CompactedEntries;
}
