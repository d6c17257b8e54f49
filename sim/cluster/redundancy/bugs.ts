/** The deliberate bugs in the report on redundancy. */

import type { Bug } from '../bug.ts';

/** The bugs, by name. */
export const REDUNDANCY_BUGS: Readonly<Record<string, Bug>> = {
  'redundancy: answers from different instants are compared': {
    story: 'redundancy/busy',
    seed: 2,
    edits: [['cluster/redundancy/redundancy.ts', "report.state === 'healthy'", 'true']],
  },
  'redundancy: a lagging node reports on its own catalog': {
    story: 'redundancy/busy',
    seed: 2,
    edits: [['cluster/redundancy/gathering.ts', 'this.#fetched?.groups ?? ', '']],
  },
  'redundancy: a witness that has given up still counts': {
    story: 'redundancy/no-room',
    edits: [['cluster/redundancy/survival.ts', 'if (copy.hasGivenUp)', 'if (false)']],
  },
  'redundancy: a removal leaves one copy': {
    story: 'redundancy/removal',
    edits: [['cluster/redundancy/removal-rules.ts', 'COPIES_LEFT = 2', 'COPIES_LEFT = 1']],
  },
  'redundancy: the last node stops before the others know of their removal': {
    story: 'redundancy/joint-leave',
    seed: 2,
    edits: [['replication/host/node-host.ts', ' && this.#newRoster().all.length <= 1', '']],
  },
};
