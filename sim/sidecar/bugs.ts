/** Deliberate bugs in the sidecar. A name begins with the mode in which the bug can show. */

import type { Edit } from '../cluster/bugs.ts';

const REPLICA = 'apps/sidecar/replica.ts';
const SUCCESSION = 'apps/sidecar/active/succession.ts';
const WITHDRAW = 'apps/sidecar/active/withdraw.ts';

/** The edits of each bug, by its name. */
export const SIDECAR_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'one: the shard ignores the term': [
    ['database/machine/machine.ts', 'isDeposed(given.writer, this.#header)', 'false'],
  ],
  'one: a standby takes over before it has caught up': [
    [SUCCESSION, "this.hasCaughtUp &&= request.kind === 'check';", ''],
    [SUCCESSION, 'await this.#level(true);', ''],
  ],
  'one: a standby takes over within a transaction': [
    [SUCCESSION, '!isWhole && (await', 'false && (await'],
  ],
  'one: a migration is sent before its rows': [
    [REPLICA, "role !== 'writer' || !this.#isUnscanned", 'true'],
  ],
  'one: the term ends before all is sent': [
    [SUCCESSION, 'if (this.term === null) return true;', 'return true;'],
  ],
  'one: unsent rows stay in the file': [[WITHDRAW, 'table.delete(key);', '']],
  'one: unsent rows of the log are not saved': [[WITHDRAW, 'wasSent === 1n', 'true']],
  'one: a restored file continues its tenure': [[SUCCESSION, 'reached >= sent.position', 'true']],
  'one: the counters of keys stay behind': [[SUCCESSION, 'table?.hasCounter === true', 'false']],
  'all: a row keeps the key of a parent that has lost it': [
    ['apps/sidecar/rows/merge.ts', 'if (isLost)', 'if (false)'],
  ],
};
