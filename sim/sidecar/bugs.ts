/** Deliberate bugs in the sidecar. A name begins with the mode in which the bug can show. */

import type { Bug } from '../cluster/bug.ts';

const REPLICA = 'apps/sidecar/replica.ts';
const SUCCESSION = 'apps/sidecar/active/succession.ts';
const WITHDRAW = 'apps/sidecar/active/withdraw.ts';

/** The bugs, by name. */
export const SIDECAR_BUGS: Readonly<Record<string, Bug>> = {
  'one: the shard ignores the term': {
    story: 'sidecar/one',
    edits: [['database/machine/machine.ts', 'isDeposed(given.writer, this.#header)', 'false']],
  },
  'one: a standby takes over before it has caught up': {
    story: 'sidecar/one',
    edits: [
      [SUCCESSION, "this.hasCaughtUp &&= request.kind === 'check';", ''],
      [SUCCESSION, 'await this.#level(true);', ''],
    ],
  },
  'one: a standby takes over within a transaction': {
    story: 'sidecar/one',
    edits: [[SUCCESSION, '!isWhole && (await', 'false && (await']],
  },
  'one: a migration is sent before its rows': {
    story: 'sidecar/one',
    edits: [[REPLICA, "role !== 'writer' || !this.#isUnscanned", 'true']],
  },
  'one: the term ends before all is sent': {
    story: 'sidecar/one',
    edits: [[SUCCESSION, 'if (this.term === null) return true;', 'return true;']],
  },
  'one: unsent rows stay in the file': {
    story: 'sidecar/one',
    edits: [[WITHDRAW, 'table.delete(key);', '']],
  },
  'one: unsent rows of the log are not saved': {
    story: 'sidecar/one',
    edits: [[WITHDRAW, 'wasSent === 1n', 'true']],
  },
  'one: a restored file continues its tenure': {
    story: 'sidecar/one',
    edits: [[SUCCESSION, 'reached >= sent.position', 'true']],
  },
  'one: the counters of keys stay behind': {
    story: 'sidecar/one',
    edits: [[SUCCESSION, 'table?.hasCounter === true', 'false']],
  },
  'all: a row keeps the key of a parent that has lost it': {
    story: 'sidecar/all',
    edits: [['apps/sidecar/rows/merge.ts', 'if (isLost)', 'if (false)']],
  },
};
