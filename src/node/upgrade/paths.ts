/** The folder in the data directory that keeps the files of release 0.1. It is never removed. */
export const KEPT = 'release-0.1';

/** The folder in the data directory that exists while the upgrade is unfinished. */
export const WORK = 'upgrade-0.1';

/** The file in `WORK` that holds the `Plan`. */
export const PLAN = 'plan.json';

/** The file in `WORK` that holds the node's database with its whole log applied. */
export const CANDIDATE = 'main.db';
