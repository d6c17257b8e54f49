import type { GroupId } from '../../../base/pure/ids.ts';
import type { LocalSnapshot, SnapshotStore } from '../../journal/snapshots.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { Member } from '../../raft/config.ts';
import type { SnapshotMark, Write } from '../../raft/effects.ts';
import type { Index } from '../../raft/entry.ts';

/** Copies a database to the new file `path`. Returns the last log index that the copy includes. */
export type WriteCopy = (path: string) => Promise<Index>;

/** The initial content of the first database of a new cluster. */
export interface InitialData {
  readonly write: WriteCopy;
  /** Whether to start with an empty database if `write` fails. Otherwise the bootstrap fails. */
  readonly isOptional: boolean;
}

/**
 * Prepares a new replication group that starts with existing data. Saves the data as a snapshot,
 * and returns the group's first journal write, which refers to that snapshot. Only one member calls
 * this function. The others receive the snapshot through replication.
 */
export async function foundingWriteOnCopy(
  group: GroupId,
  members: readonly Member[],
  snapshots: SnapshotStore,
  write: WriteCopy,
): Promise<Write> {
  const local = snapshots.begin(group);
  let index: Index;
  try {
    index = await write(local.path);
  } catch (error) {
    snapshots.abandon(local);
    throw error;
  }
  const config = { ...EMPTY_CONFIG, voters: members.map(({ id }) => id), members };
  const mark: SnapshotMark = { index, term: 1, config };
  await finish(snapshots, local, mark);
  return {
    ticket: 0,
    hardState: { term: 1, vote: null },
    installed: mark,
    entries: [],
    compacted: null,
    commit: index,
  };
}

function finish(store: SnapshotStore, local: LocalSnapshot, mark: SnapshotMark): Promise<void> {
  const { index, term, config } = mark;
  return new Promise((resolve, reject) => {
    store.finish(local, { position: { index, term }, config }, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}
