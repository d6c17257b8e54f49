import type { Bug } from '../bug.ts';

/** Deliberate bugs of `quorlite recover`, by name. */
export const RECOVERY_BUGS: Readonly<Record<string, Bug>> = {
  'recovery: a newer archive is given up': {
    story: 'recovery/databases',
    edits: [['node/recovery/decision.ts', "isNeeded ? 'required'", "isNeeded ? 'given up'"]],
  },
  'recovery: an older archive is taken': {
    story: 'recovery/databases',
    edits: [
      [
        'cluster/archive/newer.ts',
        'null || end.index > own.index',
        'null || end.index !== own.index',
      ],
      ['node/recovery/compare.ts', 'one.index > other.index', 'one.index !== other.index'],
    ],
  },
  'recovery: a new node joins before the end': {
    story: 'recovery/databases',
    seed: 3,
    edits: [['node/join-guard.ts', 'databases.recovering === null', 'true']],
  },
  'recovery: the archive replaces later writes of the recovered node': {
    story: 'script/newer-archive',
    edits: [['node/recovery/compare.ts', "side ?? 'undecided'", "side ?? 'archive'"]],
  },
  'recovery: a database shows its old content for a later time': {
    story: 'recovery/databases',
    edits: [['node/recovery/databases.ts', 'beginLostPeriods(missed)', 'beginLostPeriods([])']],
  },
  'recovery: a lost period has no end': {
    story: 'recovery/databases',
    edits: [['node/recovery/finish.ts', ', ...endLostPeriods(nowMs)', '']],
  },
  'recovery: a volume shows files of a lost period': {
    story: 'recovery/lagging-metadata',
    edits: [['node/recovery/volumes.ts', 'await noteLostPeriod(parts, volume, clockMs);', '']],
  },
  'recovery: a volume keeps the end of each log': {
    story: 'recovery/volume',
    edits: [
      ['node/recovery/own-subjects.ts', 'this.#hasAll || this.#isUntouchedCopy(present)', 'true'],
    ],
  },
  'recovery: a damaged file takes its volume back': {
    story: 'recovery/damaged-file',
    edits: [['node/recovery/volume-search.ts', 'limit <= 0 && this.#isDamaged(token)', 'false']],
  },
  'recovery: the state before a restore does not count': {
    story: 'recovery/ended-restore-file',
    edits: [
      ['node/recovery/volume-search.ts', 'record.lineage !== lineage', 'record !== this.#living'],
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
        'node/recovery/compare.ts',
        'isOwnCluster && isAfter(',
        'ownRoot.isCurrent && isOwnCluster && isAfter(',
      ],
    ],
  },
  'recovery: a gap takes a volume back beyond the archive': {
    story: 'recovery/cases/archived-gap',
    edits: [
      ['node/recovery/compare.ts', ' || !isPresent(state)', ''],
      ['cluster/archive/newer.ts', 'end.digest !== own.digest && !hasState(id, end)', 'false'],
    ],
  },
  'recovery: one bisection looks for the last whole moment': {
    story: 'recovery/after-move-in',
    edits: [
      [
        'node/recovery/volume-search.ts',
        'return earlier.missingBlobs',
        'return earlier.positions !== null && earlier.missingBlobs',
      ],
    ],
  },
  'recovery: the state before a gap does not count': {
    story: 'recovery/after-snapshot',
    edits: [
      [
        'node/recovery/volume-search.ts',
        'range !== null && range.to >',
        'line.isLiving && range?.to === line.last && range.to >',
      ],
    ],
  },
  'recovery: deleted history takes a volume back': {
    story: 'recovery/cases/pruned',
    edits: [
      ['volume/pin/pins.ts', '!pin.allows(demand) && !pin.setAside.has(record.id)', 'false'],
      ['volume/pin/pins.ts', 'yield settled(this.#waitFor(pin, demand))', 'return'],
    ],
  },
  'recovery: an earlier moment of the archive wins': {
    story: 'recovery/cases/deleted-file',
    edits: [
      [
        'node/recovery/compare.ts',
        'return isOwnCluster && isAfter(root, ownRoot)',
        'return hasWrites || isAfter(root, ownRoot)',
      ],
    ],
  },
  'recovery: a volume from the archive repeats its tenures': {
    story: 'recovery/cases/first-volume',
    edits: [['node/recovery/finish.ts', 'oldestId > recovery.newestId', 'false']],
  },
  'recovery: a snapshot stands for an earlier position': {
    story: 'consistent/aimed/snapshot',
    seed: 2,
    edits: [['node/recovery/kept-line.ts', 'this.#lastSavedCommit <= position && ', '']],
  },
  'recovery: a database without its copy stays empty': {
    story: 'recovery/cases/lost-copies',
    edits: [['node/recovery/finish.ts', 'else await takeBackLostCopy(parts, subject);', '']],
  },
  'recovery: the upkeep of blobs gives a volume a later time': {
    story: 'recovery/late-stamp/upkeep',
    edits: [['volume/tables/positions.ts', 'this.#commits > 0', 'false']],
  },
  'recovery: a fence gives a volume a later time': {
    story: 'recovery/late-stamp/failover',
    edits: [['node/recovery/volume-search.ts', 'line.stampOf(state.lastCommit) ?? ', '']],
  },
  'recovery: a node that is only behind is asked about two pasts': {
    story: 'recovery/cases/one-past',
    edits: [
      ['node/recovery/pasts.ts', 'last !== undefined && listsRun(last, end)', 'false'],
      ['node/recovery/pasts.ts', "if (passesEnd === true) return 'one';", ''],
    ],
  },
  'recovery: each drop that the archive lacks is asked about': {
    story: 'recovery/cases/one-past',
    edits: [['cluster/archive/newer.ts', 'id > survived.newestId || !hasState(id, end)', 'true']],
  },
  'recovery: a lost restore can be undone': {
    story: 'recovery/cases/abandoned-restore',
    edits: [['volume/past/restore-plan.ts', 'isLost === true', 'false']],
  },
  'recovery: an undo takes back an earlier restore than the last': {
    story: 'recovery/cases/missed-restore',
    edits: [['node/recovery/volumes.ts', '!knowsRestores', 'false']],
  },
  'recovery: a missed restore leaves a gap in the archive': {
    story: 'recovery/cases/missed-restore',
    edits: [
      [
        'cluster/archive/branches/gaps.ts',
        'byLineage.get(lineage) ?? []',
        'byLineage.get(lineage)?.slice(-1) ?? []',
      ],
    ],
  },
  'recovery: a restore that the lost nodes have ended runs again': {
    story: 'recovery/cases/asked-restore',
    edits: [['cluster/databases/recovery.ts', '...restores, ', '']],
  },
  'recovery: each attempt gives an empty database another time': {
    story: 'recovery/repeated',
    edits: [['cluster/databases/recovery.ts', 'unfinished?.beganMs ?? ', '']],
  },
  'recovery: an undo uses a lost state': {
    story: 'recovery/cases/kept-file',
    edits: [['volume/past/from-history.ts', 'kept.get(group.id) ?? position', '0']],
  },
};
