/** Deliberate bugs in the increments of `main.state`, and in what a checkpoint syncs. */

import type { Bug } from '../bug.ts';

const NEXT = 'sqlite/pages/next-state.ts';
const INCREMENTS = 'sqlite/pages/state-increments.ts';
const LIVE = 'sqlite/pages/live-state.ts';
const LOAN_UNIT = 'src/sqlite/pages/spill-loan.test.ts';
const UNIT = 'src/sqlite/pages/next-state.test.ts';

/** The bugs, by name. */
export const CHECKPOINT_BUGS: Readonly<Record<string, Bug>> = {
  'checkpoints: an increment is not synced before the commit': {
    story: 'checkpoints/power',
    edits: [[NEXT, 'yield synced(main);', '']],
  },
  'checkpoints: the head is not synced': {
    story: 'checkpoints/power',
    edits: [[NEXT, '      yield synced(file);', '']],
  },
  'checkpoints: a start ignores the next head': {
    story: 'checkpoints/power',
    edits: [['sqlite/pages/recovery.ts', 'hasIncrements(head)', 'false']],
  },
  'checkpoints: the replies of increments are lost': {
    story: 'checkpoints/power',
    edits: [[INCREMENTS, 'metadata.apply(reader.blob());', 'reader.blob();']],
  },
  'checkpoints: the temporary file is reused before its name as a WAL is gone': {
    story: 'checkpoints/spilled',
    edits: [[LIVE, ' || this.#loan !== null) yield', ') yield']],
  },
  'checkpoints: pages spill into the WAL of a running checkpoint': {
    story: 'checkpoints/spilled',
    edits: [['sqlite/pages/spill-places.ts', 'gap >= this.#reservedEnd && ', '']],
  },
  'checkpoints: the WAL overwrites other versions in the temporary file': {
    story: LOAN_UNIT,
    edits: [['sqlite/pages/spill-loan.ts', 'places.vacate(place);', '']],
  },
  'checkpoints: a reader misses the move of a spilled page': {
    story: LOAN_UNIT,
    edits: [['sqlite/pages/page-contents.ts', ' || index.place(slot) !== place', '']],
  },
  'checkpoints: the version of an unfinished checkpoint is pruned': {
    story: 'src/sqlite/pages/file-tail.test.ts',
    edits: [['sqlite/pages/main-file.ts', 'this.#unfinished = pages;', '']],
  },
  'checkpoints: version 2 begins beside 0.7': {
    story: 'checkpoints/upgrade',
    edits: [['database/open.ts', 'INCREMENTS_FORMAT = 8', 'INCREMENTS_FORMAT = 7']],
  },
  'checkpoints: a repair appends to the damaged file': {
    story: UNIT,
    edits: [['sqlite/pages/main-file.ts', 'this.#state.distrustStateFile();', '']],
  },
  'checkpoints: a file that was cut gives an older state': {
    story: UNIT,
    edits: [
      [INCREMENTS, 'at < head.end;', 'at < Math.min(head.end, file.size());'],
      [INCREMENTS, 'lastSumIn(record) !== head.sum', 'false'],
    ],
  },
  'checkpoints: the name of a new file of history is not synced': {
    story: 'src/database/history/store.test.ts',
    edits: [
      [
        'database/history/store.ts',
        'if (this.#folder.groups.has(group)) yield* this.syncNames();',
        '',
      ],
    ],
  },
};
