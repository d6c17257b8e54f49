import type { Bug } from '../bug.ts';

const FOLDER = 'cluster/archive/branches';

/** Deliberate bugs in runs and branches, by name. */
export const BRANCH_BUGS: Readonly<Record<string, Bug>> = {
  'branches: a set-back goes on in the same run': {
    story: 'branches/erased-proof',
    edits: [
      [
        'database/state/sequence.ts',
        'digest === source.lastDigest ? undefined : source.drawId()',
        'undefined',
      ],
    ],
  },
  'branches: an end that nothing shows any more counts as contained': {
    story: 'branches/erased-proof',
    edits: [
      [
        'cluster/archive/ahead.ts',
        'if (record === undefined) return false;',
        'if (record === undefined) return true;',
      ],
    ],
  },
  'branches: a database without a base comes from any past': {
    story: 'branches/no-room',
    edits: [
      [
        `${FOLDER}/borrow.ts`,
        'sharedAncestry(inherited, ancestryInArchive(archived))',
        'ancestryInArchive(archived)',
      ],
    ],
  },
  'branches: a database without a base comes only from the parent': {
    story: 'branches/no-room',
    edits: [
      [
        `${FOLDER}/borrow.ts`,
        'branch.reader !== reader',
        'branch.id === reader.manifest.fork?.parent',
      ],
    ],
  },
  'branches: a volume is borrowed only while a base is missing': {
    story: 'branches/lagging-metadata',
    edits: [['volume/past/from-archive.ts', '!(error instanceof MissingState)', 'true']],
  },
  'branches: a volume is borrowed only from the latest branch': {
    story: 'branches/lagging-metadata',
    edits: [[`${FOLDER}/borrow.ts`, 'if (found === null) continue;', 'if (found === null) break;']],
  },
  'branches: a branch expires although a reported one borrows its volume': {
    story: 'branches/expired-lender',
    edits: [[`${FOLDER}/upkeep.ts`, 'return inheritsVolume', 'return false && inheritsVolume']],
  },
  'branches: a closed branch stays closed although it goes on': {
    story: 'branches/unfinished-copy',
    edits: [[`${FOLDER}/records.ts`, 'through >= newest &&', '']],
  },
  'branches: of several open branches, a restore takes the newest': {
    story: 'branches/clone',
    edits: [[`${FOLDER}/archive.ts`, 'open.length === 1 ? open[0] : undefined', 'open.at(-1)']],
  },
  "branches: a restored cluster continues the branch of its original's clone": {
    story: 'branches/after-clone',
    edits: [[`${FOLDER}/fork.ts`, 'taken.branch.manifest.timeMs > sinceMs', 'false']],
  },
  'branches: a recovery takes the source of a restored cluster for a stranger': {
    story: 'branches/lagging-branch',
    edits: [
      [
        'node/recovery/finish.ts',
        'isBeforeOwnBranch(await readNotes(parts.table), survived, reader)',
        'false',
      ],
    ],
  },
  'branches: a recovery gives up a branch that has begun after it': {
    story: 'branches/later-drill',
    edits: [[`${FOLDER}/fork.ts`, ' && !isLater(branch)', '']],
  },
  'branches: a restored cluster forgets what it erases before its first upload': {
    story: 'branches/lagging-branch',
    edits: [
      [
        'cluster/catalog/archive-notes.ts',
        'keys !== undefined || cluster !== undefined',
        'keys !== undefined',
      ],
    ],
  },
  'branches: a node without its own branch leaves a gap only in the taken one': {
    story: 'branches/between-later',
    edits: [[`${FOLDER}/fork.ts`, 'isWritten ? lineOf', 'own !== undefined ? lineOf']],
  },
  'branches: a writer closes the branch that it leaves': {
    story: 'branches/erased-proof',
    edits: [
      [
        `${FOLDER}/fork.ts`,
        "reason === 'divergence' ? {} : await closingsBy(forking, taken, states)",
        'await closingsBy(forking, taken ?? { branch: parent, through: parent.newest }, states)',
      ],
    ],
  },
  'branches: a closed branch expires although only it has some writes': {
    story: 'branches/repeated-sql',
    edits: [
      [
        `${FOLDER}/upkeep.ts`,
        'closing.settledMs !== null && isOld(closing.settledMs)',
        'isOld(closing.atMs)',
      ],
    ],
  },
  'branches: a recovery takes its own new database for one of the archive': {
    story: 'branches/two-survivors',
    edits: [
      [
        'node/recovery/databases.ts',
        'own && records.get(own.lineage)',
        'records.get(own?.lineage ?? lineage)',
      ],
    ],
  },
  'branches: any cluster contains a branch without bases': {
    story: 'branches/no-bases',
    edits: [[`${FOLDER}/taken.ts`, 'states.contain(inherited)', 'true']],
  },
  'branches: a reader lists a branch that is being deleted': {
    story: 'branches/deletion',
    edits: [[`${FOLDER}/archive.ts`, ' && !isExpired(all, one)', '']],
  },
  "branches: a recovered node's own past leaves no gap in a successor's branch": {
    story: 'branches/prefer-old-node',
    edits: [[`${FOLDER}/gaps.ts`, 'isUnknown && (await hasNamesakeGoneOn(log))', 'false']],
  },
  "branches: a recovered node's own past leaves a gap only in the last successor's branch": {
    story: 'branches/between-successors',
    edits: [[`${FOLDER}/archive.ts`, 'line.slice(0, at)', 'line.slice(0, at).slice(-1)']],
  },
  "branches: a recovered node's own names are missed only in the last successor's branch": {
    story: 'branches/between-successors',
    edits: [[`${FOLDER}/gaps.ts`, 'gaps.added.length > 0', 'branch === passed[0]']],
  },
  'branches: a time gives a database that a set-back cluster never had': {
    story: 'branches/undone-swap',
    edits: [[`${FOLDER}/gaps.ts`, 'isEarlier || differs', 'isEarlier || (own && differs)']],
  },
  "branches: an erasure of another past takes a survivor's later writes": {
    story: 'branches/undone-erasure',
    edits: [['node/recovery/pasts.ts', "missedEnd && archived.ending !== 'whole'", 'false']],
  },
  "branches: another past of a volume takes a survivor's commits to a SQLite file": {
    story: 'branches/within-tenure',
    edits: [['node/recovery/pasts.ts', 'commit === undefined', 'true']],
  },
  'branches: a deletion that was interrupted after the log is never finished': {
    story: 'branches/deleted-log',
    edits: [[`${FOLDER}/upkeep.ts`, ' || isExpired(all, one)', '']],
  },
  'branches: an earlier state of a restored volume has no SQLite files': {
    story: 'branches/lagging-file',
    edits: [['volume/past/from-archive.ts', 'lacksLoad ? null', 'lack !== null ? null']],
  },
  'branches: a time gives the last state before a drop of another past': {
    story: 'branches/undone-drop',
    edits: [
      [
        `${FOLDER}/gaps.ts`,
        'new Set(living.map(',
        'new Set(Object.values(manifest.databases).map(',
      ],
    ],
  },
  'branches: a restored cluster answers before its branch has begun': {
    story: 'branches/lost-at-once',
    edits: [['cluster/archive/service.ts', 'if (hasRestored) await', 'if (false) await']],
  },
  'branches: a cluster takes writes before its branch has begun': {
    story: 'branches/lost-at-once',
    edits: [
      [
        'cluster/archive/set-back.ts',
        'this.#isForking = true;',
        'this.#isForking = true; this.#release();',
      ],
    ],
  },
  'branches: a new branch leaves the old key to the others': {
    story: 'branches/key-at-fork',
    edits: [['cluster/archive/take-over.ts', 'plan !== null || old?.isFirst', 'old?.isFirst']],
  },
  "branches: a trial changes the key of its original's branches": {
    story: 'branches/trial-key',
    edits: [[`${FOLDER}/records.ts`, 'isAlone || isOwn(branch)', 'true']],
  },
  'branches: a repeated recovery begins another run than the history has': {
    story: 'branches/repeated-recovery',
    edits: [
      [
        'cluster/databases/survivor.ts',
        '`${base} ${index}`',
        '`${base} ${machine.recorder.main.place.clock.calendar()}`',
      ],
    ],
  },
  'branches: the last write after a set-back gives way to the archive': {
    story: 'branches/one-write',
    edits: [['node/recovery/pasts.ts', 'passesEnd === true', 'true']],
  },
  'branches: what a branch borrows hides its later settings': {
    story: 'branches/borrower-settings',
    edits: [['node/recovery/compare.ts', 'reader.ownManifest', 'reader.manifest']],
  },
  'branches: damage to a lender gives its base, and is not named': {
    story: 'branches/damaged-lender',
    edits: [[`${FOLDER}/borrow.ts`, 'return found ?? {', 'return found ?? span.point ?? {']],
  },
  'branches: a lender expires before the volume has a moment': {
    story: 'branches/due-lender',
    edits: [[`${FOLDER}/upkeep.ts`, 'this.#options.behindSince() > this.#basedAt', 'true']],
  },
  "branches: a clone's second branch is the past of its original": {
    story: 'branches/two-branch-clone',
    edits: [[`${FOLDER}/fork.ts`, 'parting?.manifest', 'newest.manifest']],
  },
  'branches: --accept-loss counts from the first start': {
    story: 'branches/drill-before-start',
    edits: [[`${FOLDER}/fork.ts`, 'survivedIn(notes)?.givenUpMs ?? sinceMs', 'sinceMs']],
  },
  'branches: a header before a checkpoint counts as a write': {
    story: 'set-back/header',
    edits: [['cluster/archive/last-write.ts', 'entry.body.length > 0', 'true']],
  },
  'branches: a write beyond the archive counts only with a run': {
    story: 'branches/older-gap',
    edits: [['cluster/archive/ahead.ts', 'own.lastWrite > lastSpanOf(row).end.index', 'false']],
  },
};
