/** Deliberate bugs in batches that span the databases and files of a volume. */

import type { Bug } from '../bug.ts';

const POSITIONS = 'volume/tables/positions.ts';
const REDO = 'volume/tables/redo.ts';
const SNAPSHOTS = 'volume/service/snapshots.ts';

/** The bugs, by name. */
export const JOINT_BUGS: Readonly<Record<string, Bug>> = {
  'joint: a new tenure does not complete the batch': {
    story: 'joint/failover',
    edits: [[POSITIONS, 'await group.commit([partOf(pages)]);', ';']],
  },
  'joint: the rows outlast a later commit': {
    story: 'joint/later-commit',
    edits: [[POSITIONS, 'markHandled(this.#store());', ';']],
  },
  'joint: the rows outlast a staged commit': {
    story: 'joint/later-staging',
    edits: [[POSITIONS, "if (this.#redo === 'filled') await this.#store();", '']],
  },
  'joint: the rows are never deleted': {
    story: 'joint/later-commit',
    edits: [[POSITIONS, '[CLEAR_REDO]', '[]']],
  },
  'joint: an export of the present lacks the batch': {
    story: 'joint/copies',
    edits: [[SNAPSHOTS, 'file.redo = redo;', ';']],
  },
  'joint: an earlier moment lacks the batch': {
    story: 'joint/copies',
    edits: [['volume/past/moment.ts', 'applyRedo(rebuilt.pages, redo);', ';']],
  },
  'joint: a listing has the size before the batch': {
    story: 'joint/copies',
    edits: [['volume/past/from-history.ts', 'if (redo !== undefined) return redo.pageCount;', '']],
  },
  'joint: a restore keeps a database that lacks the batch': {
    story: 'joint/restores',
    edits: [['volume/past/restore-attempt.ts', 'if (file.redo !== undefined) continue;', '']],
  },
  'joint: a restored cluster lacks the batch': {
    story: 'joint/restored-cluster',
    edits: [['cluster/archive/salvage.ts', 'goal.applyRedo?.(pages);', ';']],
  },
  'joint: a recovery that goes back makes the rows void': {
    story: 'joint/laggard',
    edits: [['node/recovery/install-volume.ts', 'redo.length === 0', 'true']],
  },
  'joint: the volume of a single node has the time of its metadata': {
    story: 'joint/later-commit',
    edits: [['node/recovery/volume-search.ts', 'facts.clockMs, ...stamps', 'facts.clockMs']],
  },
  'joint: a file of another time gets the batch': {
    story: 'joint/unproven',
    edits: [['volume/tables/page-changes.ts', 'oldSum === changes.oldSum', 'true']],
  },
  'joint: a listing of the present lacks the batch': {
    story: 'joint/copies',
    edits: [
      ['volume/browse/present-view.ts', 'const completed = isDue', 'const completed = false'],
    ],
  },
  'joint: a loaded database gets the batch': {
    story: 'joint/loaded-file',
    edits: [[REDO, 'redo.fileBegins === file.begins', 'true']],
  },
  'joint: restored metadata repeats an old batch': {
    story: 'joint/restored-metadata',
    edits: [[REDO, 'redo.metadataBegins === metadata.begins', 'true']],
  },
};
