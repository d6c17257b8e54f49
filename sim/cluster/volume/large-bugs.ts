/** Deliberate bugs in the large commits of a volume. */

import type { Bug } from '../bug.ts';

/** The bugs, by name. */
export const LARGE_COMMIT_BUGS: Readonly<Record<string, Bug>> = {
  'large commit: each part takes effect by itself': {
    story: 'volume/large-brief',
    edits: [
      ['database/machine/machine.ts', 'if (written.isPartial === true) fields.ends = false;', ';'],
    ],
  },
  'large commit: each part discards the earlier ones on a follower': {
    story: 'volume/large-brief',
    edits: [
      ['database/machine/machine.ts', 'if (this.#sequence.isOpen) fields.begins = false;', ';'],
    ],
  },
  'large commit: a new leader gets only the remaining parts': {
    story: 'volume/large-brief',
    edits: [['volume/tables/staged-commit.ts', 'this.#sent = 0;', ';']],
  },
  'large commit: pages that have changed since their staging are committed': {
    story: 'script/write-after-staging',
    edits: [
      [
        'volume/core/commit-finder.ts',
        'const isStaged = this.#stagedVersion === this.main.version;',
        'const isStaged = this.#stagedVersion !== null;',
      ],
    ],
  },
  'large commit: the scratch file is freed before the checkpoint': {
    story: 'sim/volume/kept-pages.test.ts',
    edits: [
      [
        'volume/core/commit-finder.ts',
        'if (this.isIdle) this.#freeScratch();\n    return finding;',
        'this.#freeScratch();\n    return finding;',
      ],
    ],
  },
  'large commit: pages are staged before the earlier commits': {
    story: 'volume/large-gate',
    seed: 2,
    edits: [
      [
        'volume/store/store.ts',
        'Promise.resolve(this.durableCount.reach(this.durableCount.taken))',
        'Promise.resolve()',
      ],
    ],
  },
  'large commit: its scratch files change before a majority has it': {
    story: 'script/leader-at-staged-commit',
    edits: [
      ['volume/core/commit-finder.ts', "if (way === 'staged') yield* this.#pause('commit');", ''],
    ],
  },
  'large commit: its scratch files are read while the program runs': {
    story: 'script/header-after-staging',
    edits: [['volume/tables/staged-commit.ts', "this.#state = 'open';", '']],
  },
  'large commit: its pages are read from the main file': {
    story: 'volume/large-brief',
    edits: [['volume/core/commit-finder.ts', 'this.#wal?.positionOf(page) ?? null', 'null']],
  },
  'large commit: its checkpoint may write any bytes': {
    story: 'sim/volume/checkpoints.test.ts',
    edits: [['volume/core/commit-finder.ts', 'return equalBytes(data,', 'return !!(data,']],
  },
  'large commit: its checkpoint shares the pages that it skips': {
    story: 'sim/volume/checkpoints.test.ts',
    edits: [['volume/core/main-file.ts', 'if (page > this.#lastShared + 1)', 'if (false)']],
  },
  'large commit: its old pages are read from the new version': {
    story: 'sim/volume/kept-pages.test.ts',
    edits: [['volume/core/main-file.ts', "kind: 'kept pages'", "kind: 'pages'"]],
  },
  'large commit: a written page is still read from the old version': {
    story: 'sim/volume/kept-pages.test.ts',
    edits: [['volume/core/main-file.ts', 'if (this.#kept !== null) for', 'if (false) for']],
  },
  'large commit: its old version outlasts a load': {
    story: 'sim/volume/kept-pages.test.ts',
    edits: [['volume/core/commit-finder.ts', ' && !rewrites ?', ' ?']],
  },
  "large commit: the node's checkpoint copies its old pages without room": {
    story: 'script/kept-version',
    edits: [['database/machine/copies.ts', 'this.old.admitCheckpoint()', 'null']],
  },
  'large commit: its database sleeps with the old version': {
    story: 'script/kept-version',
    edits: [['volume/tables/kept-versions.ts', 'node.held.get(group.id)?.usage ?? null', 'null']],
  },
  'large commit: it gets no position': {
    story: 'volume/large-past',
    seed: 2,
    edits: [
      ['volume/tables/positions.ts', 'await staged.commit();', 'return await staged.commit();'],
    ],
  },
};
