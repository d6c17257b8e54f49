/** The deliberate bugs in the disk budget. */

import type { Edit } from '../bugs.ts';

const BUDGET = 'database/history/budget.ts';
const STORE = 'database/history/store.ts';
const UNDOS = 'cluster/history/undos.ts';

/** The edits of each bug, by its name. */
export const SPACE_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'space: an undo gives way to the limit': [
    [STORE, 'kept.undo = undo;\n    kept.reservedAt', 'kept.reservedAt'],
    [STORE, "return kept.undo === null ? 'kept' : 'reserved';", "return 'reserved';"],
  ],
  'space: a restore promises an undo without room': [
    [
      'cluster/history/time-travel.ts',
      "if (found.kind === 'reserved') return found;",
      "return { kind: 'reserved' };",
    ],
  ],
  'space: a drop does not warn': [['cluster/databases/drops.ts', 'return warnings;', 'return [];']],
  'space: a restart forgets the undos': [
    [STORE, "if (kind === 'undo' || kind === 'load')", 'if (false)'],
  ],
  'space: an undo does not keep its entries': [
    [BUDGET, '!file.isKnown || file.summary.through >= index', 'false'],
  ],
  'space: a lost database is listed': [[UNDOS, "standings.get(id) !== 'none'", 'true']],
  'space: an upload pushes history out': [
    [BUDGET, ' - freeBytes - temporaryBytes;', ' - freeBytes;'],
  ],
  'space: an erasure keeps the last group': [
    [
      'cluster/catalog/transitions.ts',
      'DELETE FROM retired WHERE ifnull(generation, id) IN (',
      'UPDATE retired SET name = name WHERE ifnull(generation, id) IN (',
    ],
  ],
  'space: a listing never passes its turn on': [
    ['cluster/history/admission.ts', 'if (this.#waiting.delete(next)) next();', 'this.#running--;'],
  ],
};
