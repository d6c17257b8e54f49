import type { Bug } from '../bug.ts';

/** Deliberate bugs in the examination of a survivor, by name. */
export const SURVIVOR_BUGS: Readonly<Record<string, Bug>> = {
  'survivor: a late archive counts only if the catalog knows it': {
    story: 'survivor/late-archive',
    edits: [['cluster/databases/surviving-data.ts', 'asArchiveOwner(found, cluster)', 'found']],
  },
  'survivor: a late archive counts only if the command reads it': {
    story: 'survivor/late-archive',
    edits: [['node/recovery/finish.ts', 'access === null && survived', 'survived']],
  },
  'survivor: a late archive is foreign after an interruption': {
    story: 'src/replication/host/recover.test.ts',
    edits: [['replication/host/recover.ts', 'directory.rememberLostCluster();', '']],
  },
};
