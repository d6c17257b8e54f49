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
    edits: [
      [
        'node/recovery/surviving-volume.ts',
        "found !== 'not received') return found",
        "true) return found === 'not received' ? null : found",
      ],
    ],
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
    edits: [
      [
        'node/recovery/archived-volume.ts',
        'id !== own.metadata.group.id',
        'own.metadata.group.endedMs !== null',
      ],
    ],
  },
  'recovery: a gap takes a volume back beyond the archive': {
    story: 'recovery/cases/archived-gap',
    edits: [['node/recovery/volumes.ts', ' || !isPresent(surviving, own)', '']],
  },
  'recovery: one bisection looks for the last whole moment': {
    story: 'recovery/after-move-in',
    edits: [
      [
        'node/recovery/surviving-volume.ts',
        'return gaps.every(',
        'return files !== null && gaps.every(',
      ],
    ],
  },
  'recovery: the state before a gap does not count': {
    story: 'recovery/after-snapshot',
    edits: [['node/recovery/surviving-volume.ts', 'isBeyond ? scanned', 'isBeyond ? null']],
  },
  'recovery: deleted history takes a volume back': {
    story: 'recovery/cases/pruned',
    edits: [['node/recovery/surviving-volume.ts', 'if (after < 0) return null;', '']],
  },
  'recovery: an earlier moment of the archive wins': {
    story: 'recovery/cases/deleted-file',
    edits: [['node/recovery/volumes.ts', 'own === null || isLater(', 'hasWrites || isLater(']],
  },
  'recovery: a volume from the archive repeats its tenures': {
    story: 'recovery/cases/first-volume',
    edits: [['node/recovery/finish.ts', 'oldestId > recovery.newestId', 'false']],
  },
  'recovery: a doubtful moment is not reported': {
    story: 'recovery/cases/hidden-commit',
    edits: [['node/recovery/volumes.ts', 'if (own.isDoubtful)', 'if (false)']],
  },
  'recovery: a database without its copy stays empty': {
    story: 'recovery/cases/lost-copies',
    edits: [['node/recovery/lost-copies.ts', 'record.settings.volume === undefined', 'false']],
  },
  'recovery: a lost restore can be undone': {
    story: 'recovery/cases/abandoned-restore',
    edits: [['volume/past/restore-plan.ts', 'lost !== undefined', 'false']],
  },
  'recovery: an undo uses a lost state': {
    story: 'recovery/cases/kept-file',
    edits: [['volume/past/from-history.ts', 'kept.get(group.id) ?? position', '0']],
  },
};
