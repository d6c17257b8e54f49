/** Deliberate bugs in the report on redundancy, which only the checks of any story find. */

import type { Bug } from '../bug.ts';

const SURVIVAL = 'cluster/redundancy/survival.ts';

/** The bugs, by name. */
export const LOSS_BUGS: Readonly<Record<string, Bug>> = {
  'losses: the status counts on a witness that has given up': {
    story: 'survival/warned-rows',
    edits: [[SURVIVAL, 'one.copy?.hasState === true && one.copy.commit >= copy.after', 'true']],
  },
  'losses: the status of a volume is that of its last database': {
    story: 'survival/warned-uploads',
    edits: [['cluster/redundancy/report.ts', 'if (a === b) return a;', 'return b;']],
  },
  'losses: the status takes a slow standby for a lost copy': {
    story: 'survival/no-alarm',
    edits: [[SURVIVAL, 'witnessContinues(view, nodes, end)', 'false']],
  },
};
