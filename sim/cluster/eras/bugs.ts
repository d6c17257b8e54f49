/** The deliberate bugs in names, clocks, positions and restored clusters. */

import type { Bug } from '../bug.ts';

const CLOCK = 'cluster/clock/cluster-clock.ts';
const SQL = 'cluster/catalog/transitions.ts';
const TIMELINE = 'cluster/history/timeline.ts';

/** The bugs, by name. */
export const ERA_BUGS: Readonly<Record<string, Bug>> = {
  'eras: a time always means the newest group': {
    story: 'eras/short',
    edits: [
      [
        TIMELINE,
        'const then = this.holderAt(name, moment);',
        'const then = newest ? { holder: newest, moment, name } : null;',
      ],
    ],
  },
  'eras: a time follows the database, not the name': {
    story: 'eras/short',
    seed: 3,
    edits: [
      [
        TIMELINE,
        'const then = this.holderAt(name, moment);',
        'const then = newest ? null : this.holderAt(name, moment);',
      ],
    ],
  },
  "eras: a tenant's restore takes another database": {
    story: 'eras/tenants',
    edits: [['cluster/history/other-database.ts', '!hasTenant(name)', 'true']],
  },
  "eras: a tenant's dropped database comes back as another": {
    story: 'eras/tenants',
    edits: [['cluster/history/other-database.ts', 'newest === null', 'newest?.endedMs !== null']],
  },
  'eras: history never expires': {
    story: 'eras/short',
    edits: [
      [
        'database/history/expiry.ts',
        'endedMs !== null && isExpired(clock, endedMs, windowMs)',
        'false',
      ],
      ['database/history/expiry.ts', 'isExpired(clock, summary.newestMs, ageMs)', 'false'],
    ],
  },
  'eras: force deletes all databases': {
    story: 'eras/short',
    edits: [
      [
        SQL,
        '[`DELETE FROM databases WHERE ${isOld}`]',
        '[`DELETE FROM databases WHERE ${isOld} ' +
          "OR name <> 'main' AND (SELECT forced FROM ${own})`]",
      ],
    ],
  },
  'eras: an abandoned operation throws': {
    story: 'script/abandoned-load',
    edits: [[SQL, "return fail(made, 'decided');", "throw new Error('abandon');"]],
  },
  'eras: a database that comes back begins a new history': {
    story: 'script/retry-after-a-restore',
    edits: [[SQL, '(old ?? revived)?.lineage', 'old?.lineage']],
  },
  'eras: a node trusts its own clock': {
    story: 'eras/wrong-clock',
    edits: [[CLOCK, 'ownMs + this.#agreement.correctionMs', 'ownMs']],
  },
  'eras: the time never steps back': {
    story: 'eras/jump-ahead',
    edits: [['base/pure/readings.ts', ' && previousMs - shownMs <= ABSORBED_MS', '']],
  },
  'eras: a stamp is taken at its word': {
    story: 'eras/jump-ahead',
    edits: [['database/history/moment.ts', 'clocks !== undefined && clockMs < Infinity', 'false']],
  },
  'eras: a jump of the clock expires history': {
    story: 'eras/jump-ahead',
    edits: [
      [CLOCK, 'Math.min(nowMs - ageMs, timeAgo(this.readings.stretches, ageMs))', 'nowMs - ageMs'],
    ],
  },
  'eras: the archive knows no jumps': {
    story: 'eras/jump-back',
    edits: [['cluster/archive/choose.ts', 'Object.values(manifest.clocks ?? {})', '[]']],
  },
  'eras: a takeover ends the earlier cluster late': {
    story: 'eras/archive',
    edits: [
      [
        'cluster/archive/branches/fork.ts',
        'reason, sinceMs, ...gaps',
        'reason, sinceMs: sinceMs + 20_000, ...gaps',
      ],
    ],
  },
  'eras: the lag begins anew when a node restarts its writer': {
    story: 'script/restarted-writer',
    edits: [['cluster/archive/archiver.ts', 'this.#writer?.behindSince ?? Infinity', 'Infinity']],
  },
  'eras: a displaced writer comes back at once': {
    story: 'script/rival-writer',
    edits: [['cluster/archive/archiver.ts', 'this.#displacements.next()', '0']],
  },
  'eras: the pauses of a writer grow although it uploads in between': {
    story: 'script/unanswered-uploads',
    edits: [['cluster/archive/archiver.ts', 'writer.isEstablished', 'false']],
  },
  'eras: the lag begins when the writer gets to a database': {
    story: 'script/slow-log',
    edits: [
      ['cluster/archive/backlogs.ts', 'followed.behindSince ??= changedAt;', ''],
      ['cluster/archive/backlogs.ts', '?? this.#turnedAt', '?? now'],
    ],
  },
  'eras: the lag ends with a long turn of the writer': {
    story: 'script/long-turn',
    edits: [['cluster/archive/archiver.ts', 'isLong ? startedAt : Infinity', 'Infinity']],
  },
  'eras: a stamp tells which cluster made a name': {
    story: 'script/recovery-ahead',
    edits: [['cluster/archive/catalog-changes.ts', 'start.lastRow === Infinity ?', 'true ?']],
  },
  'eras: clients may use a cluster before its plan': {
    story: 'eras/restore',
    edits: [
      ['node/assemble.ts', 'releases = archive?.mayRestore', 'releases = false'],
      // A node with an archive also delays its first writes, for the comparison.
      ['cluster/archive/set-back.ts', 'mayRestore && agent.catalog.planned.size > 0', 'mayRestore'],
    ],
  },
  'eras: a planned name is free': {
    story: 'script/planned-name',
    edits: [
      [SQL, `phases = "'planned', 'decided'"`, `phases = "'decided'"`],
      ['cluster/control/operations.ts', 'this.#parts.agent.catalog.planned.has(name)', 'false'],
    ],
  },
  'eras: a restored log begins at 1': {
    story: 'eras/archive',
    edits: [
      [
        'cluster/history/publish.ts',
        'lastIndex === 0 ? start.index :',
        "kind === 'restore' ? 1 : lastIndex === 0 ? start.index :",
      ],
    ],
  },
  'eras: a recovered log reuses its indexes': {
    story: 'script/lost-index',
    edits: [['cluster/databases/recovery.ts', 'farAbove(used, random)', 'used + 1']],
  },
  'eras: a lost position is accepted': {
    story: 'script/lost-index',
    edits: [['database/requests/database-router.ts', 'from < after && after < to', 'false']],
  },
  'eras: a restore forgets the replies of its entries': {
    story: 'script/retry-after-a-restore',
    edits: [['database/history/replay.ts', 'this.#replies.add(index, entry.replies);', '']],
  },
  'eras: a load forgets the replies': {
    story: 'script/retry-after-a-restore',
    edits: [['cluster/history/publish.ts', 'database.pragmas, replies,', 'database.pragmas,']],
  },
  'eras: a replaced group forgets its lost indexes': {
    story: 'script/lost-index',
    edits: [['cluster/databases/recovery.ts', 'SET jumps = d.jumps', "SET jumps = '[]'"]],
  },
  'eras: an erased group hides an earlier drop': {
    story: 'eras/short',
    edits: [[TIMELINE, ' && holder.isReplaced !== true', '']],
  },
  'eras: a short window needs no earlier checkpoint': {
    story: 'eras/short',
    edits: [['database/history/expiry.ts', 'windowMs + CHECKPOINT_MS', '2 * windowMs']],
  },
  'eras: an erased database holds up the cluster': {
    story: 'eras/archive',
    edits: [['cluster/archive/choose.ts', "last?.ending === 'lost'", 'false']],
  },
  'eras: an upgrade dates all names from the takeover': {
    story: 'eras/archive',
    seed: 2,
    edits: [
      [
        'cluster/archive/catalog-changes.ts',
        'known.order === undefined ? null : start',
        'false ? null : start',
      ],
    ],
  },
  'eras: an inherited database always has a copy': {
    story: 'eras/archive',
    edits: [
      [
        'cluster/archive/choose.ts',
        'if (lastStored(timeline, holder)',
        'if (!first.isInherited && lastStored(timeline, holder)',
      ],
    ],
  },
  'eras: a recovery gives an empty database no time': {
    story: 'script/empty-survivor',
    edits: [['cluster/databases/survivor.ts', ' || beganMs', '']],
  },
  'eras: history begins with the first file that a power loss has left': {
    story: 'src/database/history/history-file.test.ts',
    edits: [['database/history/history-file.ts', ' || block.from.index < first.from.index', '']],
  },
  'eras: a base has no replies': {
    story: 'script/retry-in-a-new-cluster',
    edits: [['cluster/archive/objects.ts', 'base.hasReplies !== true', 'true']],
  },
};
