/** The problems of the program itself, and of a recovery. */
export const NODE_PROBLEMS = {
  'internal-error': {
    level: 'error',
    check: 'node',
    title: 'Background work has failed unexpectedly. This is a bug in quorlite: please report it',
    remedy: 'Report the stack from the log. If the failure repeats, restart the node',
    ends: { by: 'quiet', afterMs: 3_600_000 },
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
