/** The problems of the program itself, and of a recovery. */
export const NODE_PROBLEMS = {
  'internal-error': {
    level: 'error',
    check: 'node',
    title: 'Background work has failed unexpectedly. This is a bug in quorlite: please report it',
    remedy: 'Report the stack from the log. If the failure repeats, restart the node',
    ends: {
      by: 'quiet',
      afterMs: 3_600_000,
      whyNoLoss: 'The failed work has acknowledged nothing',
    },
  },
  'loss-unreadable': {
    level: 'warning',
    check: 'node',
    title: 'A node had noted a loss of data, but its file losses.json is damaged',
    remedy: "Search that node's log from before its last start for the field problem",
    ends: { by: 'dismissal' },
  },
  'behind-for-room': {
    level: 'warning',
    check: 'space',
    title: 'This node stays behind, because its disk has no room for the newer state',
    remedy: 'Free disk space on this node, or give it a larger disk',
    ends: { by: 'cause', when: 'the node has room, or has caught up' },
    page: 'recovery.md',
  },
  'restore-lacks-room': {
    level: 'error',
    check: 'space',
    title: 'A restore or a recovery waits for disk space',
    remedy: 'Free disk space, or enlarge the disk. The node then goes on by itself',
    ends: { by: 'cause', when: 'there is room' },
    page: 'recovery.md',
  },
  'consistent-state-lost': {
    level: 'error',
    check: 'recovery',
    title: 'This node has given up its last consistent state, for lack of disk space',
    remedy: 'Free disk space on this node. Until it has caught up, do not rely on its copy',
    ends: { by: 'cause', when: 'the node has a consistent state again' },
    page: 'recovery.md',
  },
  'recovery-loss': {
    level: 'warning',
    check: 'recovery',
    title: 'A recovery has taken data back, or left it incomplete',
    remedy: 'Check that data',
    ends: { by: 'dismissal' },
    page: 'recovery.md',
  },
} as const;
