/** Deliberate bugs in the past of a volume as a whole. */

import type { Bug } from '../bug.ts';

/** The bugs, by name. */
export const VOLUME_PAST_BUGS: Readonly<Record<string, Bug>> = {
  'one past: the search stops at any complete moment': {
    story: 'volume/gaps',
    edits: [['volume/past/index-search.ts', 'before = index;', 'return index;']],
  },
  'browsing: a diff overlooks the commits to a SQLite file': {
    story: 'volume/browse',
    edits: [['volume/browse/diff.ts', 'now.index <= before.index', 'true']],
  },
  'browsing: a kept moment answers for another time': {
    story: 'volume/browse',
    edits: [['volume/browse/past-views.ts', '`${askedText(asked)} ${volume}`', 'volume']],
  },
  'one past: a gap leaves a database as it was': {
    story: 'volume/gaps',
    edits: [['volume/past/cut.ts', 'if (one.isWanted) unknown.add(one);', ';']],
  },
  'one past: an expired commit ends the moment': {
    story: 'src/volume/past/cut.test.ts',
    edits: [['volume/past/cut.ts', 'inGap.size + late.size === 0', 'inGap.size === 0']],
  },
  'one past: a path needs all databases': {
    story: 'volume/gaps',
    edits: [['volume/past/metadata-files.ts', 'wanted === 1', 'true']],
  },
  'one past: going back needs no option': {
    story: 'volume/gaps',
    edits: [['volume/past/from-archive.ts', 'isFar || ', '']],
  },
  'one past: a restore loads all databases': {
    story: 'volume/kept',
    edits: [['volume/past/restore-attempt.ts', 'attempts < KEEPING_MAX', 'false']],
  },
  'one past: a kept database is checked only before the seal': {
    story: 'volume/kept',
    edits: [
      [
        'volume/past/kept-databases.ts',
        'metadataLoads);\n  await checkKept(parts, kept);',
        'metadataLoads);',
      ],
    ],
  },
  'one past: the application can write to a kept database': {
    story: 'volume/kept',
    edits: [['volume/past/kept-databases.ts', 'await shutOut(parts, metadataLoads);', '']],
  },
  'one past: a late drop takes a kept database': {
    story: 'volume/kept',
    edits: [['volume/tables/databases.ts', 'metadata: this.#metadata.id, ', '']],
  },
  'one past: a late creation outlives a restore': {
    story: 'volume/late-creation',
    edits: [['cluster/catalog/tenures.ts', 'id = ${metadata} AND NOT sealed', 'true']],
  },
  'one past: a restore overlooks a database without a name': {
    story: 'volume/late-revival',
    edits: [['volume/past/restore-rows.ts', 'AND name IS NOT', 'AND name <>']],
  },
  'orphans: none is looked for': {
    story: 'volume/orphan',
    edits: [['volume/store/orphans.ts', '!known.has(token)', 'false']],
  },
  'orphans: one is dropped without a copy': {
    story: 'volume/orphan',
    edits: [['volume/store/orphans.ts', 'await keepCopy(parts, token, record)', 'null']],
  },
  'wrong clock: the pause before a start stays in doubt': {
    story: 'volume/cold-start',
    edits: [['cluster/clock/cluster-clock.ts', 'this.#noteStart(timeMs);', '']],
  },
  'wrong clock: an index takes all commits after it': {
    story: 'volume/repeated-time',
    edits: [['volume/past/label-scan.ts', 'number >= commits', 'false']],
  },
  'one past: an undo leaves a kept database alone': {
    story: 'volume/kept',
    edits: [['volume/past/from-history.ts', 'keptIndex ?? ', '']],
  },
};
