/** Deliberate bugs in the background check and its repairs. */

import type { Bug } from '../bug.ts';

const FOLDER = 'cluster/scrub';

/** The bugs, by name. */
export const SCRUB_BUGS: Readonly<Record<string, Bug>> = {
  'scrub: the header of a blob is trusted': {
    story: 'scrub/lost',
    edits: [[`${FOLDER}/blobs.ts`, 'if (!blobs.hasIntact(blob, { from, to })) return false;', '']],
  },
  'scrub: the blobs of the history are left out': {
    story: 'scrub/lost',
    edits: [[`${FOLDER}/named-blobs.ts`, 'isNamedBy(row, states)', 'false']],
  },
  'scrub: a repaired database still waits for a snapshot': {
    story: 'scrub/resume',
    edits: [[`${FOLDER}/page-repair.ts`, 'custody.machine.resume()', 'false']],
  },
  'scrub: a repaired database lacks the entry that met the damage': {
    story: 'scrub/resume',
    edits: [
      [
        'database/machine/machine.ts',
        '{ entry, step };',
        '{ entry, step: { ...step, body: null } };',
      ],
    ],
  },
  'scrub: a restart forgets a loss': {
    story: 'scrub/lost',
    edits: [[`${FOLDER}/scrubber.ts`, 'stored?.suspicions ?? []', '[]']],
  },
  'scrub: the archive is not asked for a blob': {
    story: 'scrub/read',
    edits: [['database/blobs/volume-blobs.ts', 'archive === null', 'true']],
  },
  'scrub: a read succeeds although the archive is silent': {
    story: 'scrub/read',
    edits: [
      ['database/blobs/volume-blobs.ts', 'missing === null ? null : shortfall', 'missing && null'],
    ],
  },
  'scrub: an archive that has failed once is not opened again': {
    story: 'scrub/read',
    edits: [
      ['cluster/archive/blobs/repair-source.ts', 'if (best === null) opened = null;', ''],
      [
        'cluster/archive/blobs/repair-source.ts',
        'opened = null;\n      return null',
        'return null',
      ],
    ],
  },
  'scrub: damaged history goes before its replacement has come': {
    story: 'scrub',
    edits: [
      [
        `${FOLDER}/history-repair.ts`,
        'gap !== null || history.damage.isLastStateCondemned(group)',
        'false',
      ],
    ],
  },
  'scrub: a journal segment goes without its entries': {
    story: 'scrub/alone',
    edits: [
      [
        'replication/journal/renewal.ts',
        'copyLive({ segment, entriesOf: loaded }, ledger, { out, changes })',
        "changes.push({ kind: 'emptied', segment })",
      ],
    ],
  },
  'scrub: a node that stops waits for the whole check': {
    story: 'scrub/leave',
    edits: [[`${FOLDER}/departure-check.ts`, 'await this.#isStopping(id)', 'false']],
  },
  'scrub: a removal does not wait for repairs': {
    story: 'scrub/leave',
    edits: [[`${FOLDER}/departure-check.ts`, 'suspected > 0', 'false']],
  },
  'scrub: the removal of a stopped node checks nothing': {
    story: 'scrub/stopped',
    edits: [[`${FOLDER}/departure-check.ts`, '!isRunning && voters.length >= 2', '!isRunning']],
  },
  'scrub: a removal checks nothing': {
    story: 'scrub/removal',
    edits: [[`${FOLDER}/departure-check.ts`, 'scrubber.checkNow()', 'Promise.resolve(null)']],
  },
};
