import type { Bug } from '../bug.ts';

/** Deliberate bugs of `quorlite recover`, by name. */
export const RECOVERY_BUGS: Readonly<Record<string, Bug>> = {
  'recovery: a newer archive is given up': {
    story: 'recovery/databases',
    edits: [['node/recovery/decision.ts', "archive: 'required'", "archive: 'given up'"]],
  },
  'recovery: an older archive is taken': {
    story: 'recovery/databases',
    edits: [['cluster/archive/newer.ts', 'state.index > own.index', 'state.index !== own.index']],
  },
  'recovery: a new node joins before the end': {
    story: 'recovery/databases',
    edits: [['node/join-guard.ts', 'databases.recovering === null', 'true']],
  },
  'recovery: the archive replaces later writes of the recovered node': {
    story: 'script/newer-archive',
    edits: [['node/recovery/decision.ts', "earlier !== 'too late'", 'true']],
  },
  'recovery: a database shows its old content for a later time': {
    story: 'recovery/databases',
    edits: [['node/recovery/take-archive.ts', 'missedBy(survived, reader.manifest)', '[]']],
  },
  'recovery: a lost period has no end': {
    story: 'recovery/databases',
    edits: [['node/recovery/finish.ts', ', ...endLostPeriods(nowMs)', '']],
  },
  'recovery: a volume shows files of a lost period': {
    story: 'recovery/volume',
    edits: [
      ['node/recovery/volumes.ts', 'await noteLostPeriod(parts, volume, moment.clockMs);', ''],
    ],
  },
  'recovery: a volume keeps the end of each log': {
    story: 'recovery/volume',
    edits: [['node/recovery/volumes.ts', '(state) => surviving.isCurrent(state)', '() => true']],
  },
};
