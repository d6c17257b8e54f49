/** Deliberate bugs in the sidecar. */

import type { Bug } from '../cluster/bug.ts';

const INBOX = 'programs/sidecar/cluster/inbox.ts';
const ORDER = 'programs/sidecar/cluster/order.ts';
const REPLICA = 'programs/sidecar/replica.ts';
const SUCCESSION = 'programs/sidecar/active/succession.ts';
const WITHDRAW = 'programs/sidecar/active/withdraw.ts';

/** The bugs, by name. */
export const SIDECAR_BUGS: Readonly<Record<string, Bug>> = {
  'sidecar: the shard ignores the term': {
    story: 'sidecar/deposed',
    edits: [['database/machine/machine.ts', 'isDeposed(given.writer, this.#header)', 'false']],
  },
  'sidecar: a standby takes over before it has caught up': {
    story: 'sidecar/slow-standby',
    edits: [
      [SUCCESSION, "this.hasCaughtUp &&= request.kind === 'check';", ''],
      [SUCCESSION, 'await this.#level(true);', ''],
    ],
  },
  'sidecar: a standby takes over within a transaction': {
    story: 'sidecar/half-sent',
    edits: [[SUCCESSION, '!isWhole && (await', 'false && (await']],
  },
  'sidecar: a migration is sent before its rows': {
    story: 'sidecar/slow-scan',
    edits: [[REPLICA, "role !== 'writer' || !this.#isUnscanned", 'true']],
  },
  'sidecar: the term ends before all is sent': {
    story: 'sidecar/slow-sender',
    edits: [[SUCCESSION, 'if (this.term === null) return true;', 'return true;']],
  },
  'sidecar: unsent rows stay in the file': {
    story: 'sidecar/deposed',
    edits: [[WITHDRAW, 'table.delete(key);', '']],
  },
  'sidecar: unsent rows of the log are not saved': {
    story: 'sidecar/deposed',
    edits: [[WITHDRAW, 'wasSent === 1n', 'true']],
  },
  'sidecar: a restored file continues its tenure': {
    story: 'sidecar/restored-file',
    edits: [[SUCCESSION, 'reached >= sent.position', 'true']],
  },
  'sidecar: the counters of keys stay behind': {
    story: 'sidecar/deleted-key',
    edits: [[SUCCESSION, 'table?.hasCounter === true', 'false']],
  },
  'sidecar: a row keeps the key of a parent that has lost it': {
    story: 'test/sidecar/neighbors.test.ts',
    edits: [['programs/sidecar/rows/merge.ts', 'if (isLost)', 'if (false)']],
  },
  'sidecar: a backlog takes one turn': {
    story: 'sidecar/backlog',
    edits: [[INBOX, 'turn.length < turnRows && ', '']],
  },
  'sidecar: a turn ends within a transaction': {
    story: 'sidecar/backlog',
    edits: [[ORDER, '? index : last', '? 0 : last']],
  },
  'sidecar: a late seal releases a part of a later transaction': {
    story: 'src/programs/sidecar/cluster/order.test.ts',
    edits: [[ORDER, '!isRead(seal, read) && rows', 'seal === null && rows']],
  },
  'sidecar: the file counts later turns as applied': {
    story: 'sidecar/backlog',
    edits: [['programs/sidecar/replicator.ts', 'const resumed = isLast', 'const resumed = true']],
  },
  'sidecar: a restored file goes on with the next turn': {
    story: 'test/sidecar/backlog.test.ts',
    edits: [[INBOX, '    this.#unfinished = null;', '']],
  },
};
