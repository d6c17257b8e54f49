/** The deliberate bugs in the disk budget. */

import type { Bug } from '../bug.ts';

const BUDGET = 'database/history/budget.ts';
const FOLDER = 'database/history/history-folder.ts';
const STORE = 'database/history/store.ts';
const UNDOS = 'cluster/history/undos.ts';

/** The bugs, by name. */
export const SPACE_BUGS: Readonly<Record<string, Bug>> = {
  'space: an undo gives way to the limit': {
    story: 'space/calm-limit',
    edits: [
      [STORE, 'kept.undo = undo;\n    kept.reservedAt', 'kept.reservedAt'],
      [STORE, "return kept.undo === null ? 'kept' : 'reserved';", "return 'reserved';"],
    ],
  },
  'space: a restore promises an undo without room': {
    story: 'space/calm-limit',
    edits: [
      [
        'cluster/history/time-travel.ts',
        "if (found.kind === 'reserved') return found;",
        "return { kind: 'reserved' };",
      ],
    ],
  },
  'space: a drop does not warn': {
    story: 'space/calm-limit',
    edits: [['cluster/databases/drops.ts', 'return warnings;', 'return [];']],
  },
  'space: two uploads get the same room': {
    story: 'src/database/load/upload.test.ts',
    edits: [['base/disk/account.ts', 'this.#reservations.add(promised)', 'void promised']],
  },
  'space: two snapshots get the same room': {
    story: 'src/replication/journal/snapshots.test.ts',
    edits: [['replication/journal/transfer-room.ts', '+= transfer.partial.missingBytes', '+= 0']],
  },
  'space: a restart forgets the undos': {
    story: 'space/restart',
    edits: [[FOLDER, "if (kind === 'undo' || kind === 'load')", 'if (false)']],
  },
  'space: an undo does not keep its entries': {
    story: 'space/calm-limit',
    edits: [[BUDGET, '!file.isKnown || file.summary.through >= index', 'false']],
  },
  'space: a lost database is listed': {
    story: 'space/calm-limit',
    seed: 3,
    edits: [[UNDOS, "standings.get(id) !== 'none'", 'true']],
  },
  'space: an upload pushes history out': {
    story: 'space/calm-disk',
    edits: [[BUDGET, ' - freeBytes - temporaryBytes;', ' - freeBytes;']],
  },
  'space: an erasure keeps the last group': {
    story: 'space/calm-limit',
    edits: [
      [
        'cluster/catalog/transitions.ts',
        'DELETE FROM retired WHERE ifnull(generation, id) IN (',
        'UPDATE retired SET name = name WHERE ifnull(generation, id) IN (',
      ],
    ],
  },
  'space: a listing never passes its turn on': {
    story: 'space/calm-limit',
    edits: [
      [
        'cluster/history/admission.ts',
        'if (this.#waiting.delete(next)) next();',
        'this.#running--;',
      ],
    ],
  },
};
