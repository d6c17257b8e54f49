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
  'recovery: a damaged file takes its volume back': {
    story: 'recovery/damaged-file',
    edits: [['node/recovery/surviving-volume.ts', ' || isDamaged', '']],
  },
  'recovery: a restore stays although a copy is lost': {
    story: 'recovery/ended-restore-file',
    edits: [['node/recovery/surviving-volume.ts', '=> end < position', '=> false']],
  },
  'recovery: only the metadata of a restore is taken back': {
    story: 'recovery/decided-restore-metadata',
    edits: [['cluster/databases/recovery.ts', '...lostCopies, ...files', '...lostCopies']],
  },
  'recovery: a volume with commits stays unused': {
    story: 'recovery/first-use',
    edits: [['node/recovery/volumes.ts', ', ...markClaimUsed(volume)', '']],
  },
  'recovery: a restore is taken back beyond the archive': {
    story: 'recovery/unarchived-restore',
    edits: [['node/recovery/volumes.ts', 'if (hasReplaced &&', 'if (false &&']],
  },
  'recovery: one bisection looks for the last whole moment': {
    story: 'recovery/after-move-in',
    edits: [['node/recovery/surviving-volume.ts', 'error instanceof MissingState', 'false']],
  },
  'recovery: the state before a gap does not count': {
    story: 'recovery/after-snapshot',
    edits: [['node/recovery/surviving-volume.ts', 'isBeyond ? scanned', 'isBeyond ? null']],
  },
};
