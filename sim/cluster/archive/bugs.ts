import type { Bug } from '../bug.ts';

const CHECKS = 'cluster/archive/checks.ts';

/** Deliberate bugs in the handling of damaged objects, by name. */
export const DAMAGED_ARCHIVE_BUGS: Readonly<Record<string, Bug>> = {
  'damaged archive: it is healthy before the repair': {
    story: 'objects/repairs',
    edits: [
      [CHECKS, ' && this.#isMended;', ';'],
      ['cluster/archive/blobs/upkeep.ts', '=== this.#log.output.store.alterations', '!== null'],
    ],
  },
  'damaged archive: an altered range is not uploaded again': {
    story: 'objects/sizes',
    edits: [['cluster/archive/blobs/upkeep.ts', ' || isAltered(range)', '']],
  },
  'damaged archive: sizes are not compared': {
    story: 'objects/sizes',
    edits: [[CHECKS, 'this.scrubber.suspect(changed);', '']],
  },
  'damaged archive: each writer begins the pass anew': {
    story: 'objects/short-writers',
    edits: [['cluster/archive/scrub/progress.ts', 'version === VERSION', 'false']],
  },
  'damaged archive: a log object hides the later ones': {
    story: 'objects/recovery',
    edits: [['cluster/archive/log-writer.ts', ', ...this.#previous', '']],
  },
  'damaged archive: an earlier state is restored silently': {
    story: 'objects/restore',
    edits: [['cluster/archive/salvage.ts', 'isWhole ? null : damage', 'null']],
  },
  'damaged archive: a database is lost without consent': {
    story: 'objects/restore',
    edits: [['cluster/archive/restore-cluster.ts', '!isVolumeFile(choice)', 'false']],
  },
  'damaged archive: consent is asked for the first loss only': {
    story: 'objects/restore',
    edits: [['cluster/archive/restore-cluster.ts', '[loss], unread', '[loss], []']],
  },
  'damaged archive: a lost chunk reads as zeros': {
    story: 'src/cluster/archive/blobs/uploader.test.ts',
    edits: [['cluster/archive/blobs/archived-blobs.ts', '~first', 'first']],
  },
  'damaged archive: the survivor does not replace a base': {
    story: 'objects/recovery',
    edits: [['cluster/archive/salvage.ts', 'own.point.index > reached', 'false']],
  },
  'damaged archive: another archive is taken for the own': {
    story: 'objects/other-archives',
    edits: [['cluster/archive/ownership.ts', 'if (await this.#has(sample)) return;', 'return;']],
  },
  'damaged archive: the objects of another archive are deleted': {
    story: 'objects/other-archives',
    edits: [['cluster/archive/owned-store.ts', 'if (!isOwn)', 'if (false)']],
  },
  'damaged archive: the log ends where its listing does': {
    story: 'objects/lying-store',
    edits: [
      [
        'cluster/archive/log-end.ts',
        "store.has(numbered('log', number))",
        'Promise.resolve(false)',
      ],
    ],
  },
  'damaged archive: verify takes an unlisted object for a lost one': {
    story: 'objects/lying-store',
    edits: [
      [
        'cli/archive/archive.ts',
        'if (hidden !== undefined) report(',
        'if (hidden !== undefined && ++failures) report(',
      ],
    ],
  },
  'damaged archive: it is healthy with a cut listing': {
    story: 'objects/lying-store',
    edits: [
      [CHECKS, 'hidden === undefined ? unexplained : unlisted(hidden).message', 'unexplained'],
    ],
  },
};
