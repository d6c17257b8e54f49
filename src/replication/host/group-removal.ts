import { runTask, type Task } from '../../base/disk/task.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId } from '../../base/pure/ids.ts';
import type { Undo } from '../../base/pure/undo.ts';
import { writeTombstone } from './groups/tombstone.ts';
import type { MissedEntries } from './missed/missed-entries.ts';
import type { NodePorts } from './node-ports.ts';
import type { NodeStorage } from './open-storage.ts';

/** Called before the files of a group are deleted, and may move them elsewhere. */
export type BeforeRemoval = (group: GroupId, directory: string, hasMoved: boolean) => Task<void>;

/** What has files of a group beside the journal and the group's directory. */
export interface RemovalParts extends Pick<NodePorts, 'snapshots' | 'handoff'> {
  readonly missed: MissedEntries;
  readonly undo: Undo;
  readonly fatal: (error: Error) => void;
}

/** A directory goes last, because an interrupted removal is repeated while it exists. */
export function removalOf(
  { directory, journal, discard }: NodeStorage,
  parts: RemovalParts,
  { beforeRemoval }: { readonly beforeRemoval?: BeforeRemoval },
): Pick<NodePorts, 'removeGroup' | 'vacateGroup'> {
  const { snapshots, handoff, missed, undo, fatal } = parts;
  const closing = { cancelled: false };
  undo.defer(() => void (closing.cancelled = true));
  function* removeFiles(group: GroupId, hasMoved: boolean): Task<void> {
    discard(group);
    snapshots.forget(group);
    if (handoff !== undefined) yield* handoff.forget(group);
    yield* missed.forget(group);
    if (beforeRemoval !== undefined)
      yield* beforeRemoval(group, directory.databaseLocation(group), hasMoved);
    directory.removeDatabase(group);
  }
  const run = (removal: Task<void>, done: () => void): void =>
    runTask(removal, closing, ({ error }) =>
      error === null ? done() : fatal(QuorliteError.from(error, 'disk')),
    );
  return {
    removeGroup: (group) => {
      journal.forget(group, () => run(removeFiles(group, false), () => {}));
      journal.flush();
    },
    vacateGroup: (group, tombstone, done) =>
      writeTombstone(journal, { group, tombstone }, () => run(removeFiles(group, true), done)),
  };
}
