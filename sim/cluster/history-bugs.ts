/** The deliberate bugs in history and in the archive. */

import type { Bug } from './bug.ts';

const BACKLOG = 'cluster/archive/backlog.ts';
const BRANCHES = 'cluster/archive/branches/archive.ts';
const CHANGES = 'cluster/archive/catalog-changes.ts';
const INVENTORY = 'cluster/archive/inventory.ts';
const ENCRYPTED = 'cluster/archive/encrypted-store.ts';
const TAKE_OVER = 'cluster/archive/take-over.ts';
const UPKEEP = 'cluster/archive/upkeep.ts';
const RECORDER = 'database/history/recorder.ts';
const REPLAY = 'database/history/replay.ts';
const RESTORE = 'cluster/archive/restore-cluster.ts';

/** The bugs, by name. */
export const HISTORY_BUGS: Readonly<Record<string, Bug>> = {
  'history: the undo blocks are not synced': {
    story: 'clients/past',
    edits: [[RECORDER, 'yield* this.#sync();', '']],
  },
  'history: a replay goes one commit too far': {
    story: 'clients/past',
    edits: [
      [REPLAY, 'this.isDone = index === this.#moment.index;', ''],
      [REPLAY, '{ index, clockMs }, this.#moment', '{ index: index - 1, clockMs }, this.#moment'],
    ],
  },
  'history: a replay ends within a transaction': {
    story: 'clients/past',
    seed: 2,
    edits: [[REPLAY, 'if (entry.ends)', 'if (true)']],
  },
  'history: an index before a load means the load': {
    story: 'clients/past',
    edits: [
      [
        'cluster/history/timeline.ts',
        'begins <= moment.index) ?? lineage[0]',
        'true) ?? lineage[0]',
      ],
    ],
  },
  'history: a replaced database leaves no file': {
    story: 'clients/past',
    edits: [['cluster/local/database-node.ts', 'this.history.retire(group, directory)', '[]']],
  },
  'archive: a writer ignores that another was first': {
    story: 'src/cluster/archive/ownership.test.ts',
    edits: [
      [
        ENCRYPTED,
        'await this.create(name, bytes);',
        "(await this.create(name, bytes), 'created');",
      ],
    ],
  },
  'archive: a takeover calls a group whole that has ended': {
    story: 'script/unarchived-writes',
    edits: [[BRANCHES, "...archived, ending: 'lost'", "...archived, ending: 'whole'"]],
  },
  'archive: no warning for an end that is not uploaded': {
    story: 'script/early-drop',
    edits: [
      ['cluster/archive/choose.ts', "endedMs === null || ending === 'whole'", "ending !== 'cut'"],
    ],
  },
  'archive: misses a rename': {
    story: 'script/archived-names',
    edits: [[CHANGES, '...names, ...facts', '...names, ...facts, name: before.name']],
  },
  'archive: misses the last entries before a load': {
    story: 'archive/names',
    edits: [
      [
        CHANGES,
        'lineage, begins, endedMs, settings',
        "...(endedMs && { ending: 'whole' }), lineage, begins, endedMs, settings",
      ],
    ],
  },
  'archive: a new base skips the entries of its upload': {
    story: 'script/short-retention',
    edits: [[BACKLOG, 'first: renews.number + 1', 'first: log.last + 1']],
  },
  'archive: deletes entries that it needs': {
    story: 'script/short-retention',
    edits: [['cluster/archive/manifest.ts', 'log?.first ?? first', 'log?.last ?? first']],
  },
  'archive: deletes the base of an idle database': {
    story: 'script/short-retention',
    edits: [[INVENTORY, '!used.has(id) && ', '']],
  },
  'archive: a span expires too early': {
    story: 'script/short-retention',
    edits: [['cluster/archive/manifest.ts', 'isOld(addedMs)', 'addedMs > 0']],
  },
  'archive: deletes no log objects': {
    story: 'script/short-retention',
    edits: [[UPKEEP, "inventory.below('log', needed),", '']],
  },
  'archive: a new key loses the earlier data keys': {
    story: 'script/new-writers',
    edits: [['cluster/archive/keys.ts', '...(old?.dataKeys ?? []), added', 'added']],
  },
  'archive: a takeover does not end the earlier databases': {
    story: 'script/recovery-ahead',
    edits: [[BRANCHES, "if (place === 'before') return at;", "if (place === 'before') continue;"]],
  },
  'archive: overlooks a database that wakes': {
    story: 'objects/restore',
    edits: [['replication/host/groups/groups.ts', 'this.onWoken(id);', '']],
  },
  'archive: overlooks a change of settings': {
    story: 'script/new-writers',
    edits: [[CHANGES, ' && a.stored === b.stored', '']],
  },
  'archive: trusts the order of a listing': {
    story: 'src/cluster/archive/ownership.test.ts',
    edits: [[ENCRYPTED, 'all.sort((a, b) => a - b)', 'all']],
  },
  'archive: trusts a store that ignores conditions': {
    story: 'script/late-overwrite',
    edits: [[TAKE_OVER, "first) === 'exists'", "first) !== 'unsupported'"]],
  },
  'archive: insists on conditions': {
    story: 'archive/settings',
    edits: [[TAKE_OVER, 'await obeysConditions(plain)', 'true']],
  },
  'archive: a recovered node replaces newer data': {
    story: 'script/newer-archive',
    edits: [
      ['cluster/archive/branches/fork.ts', 'await isContained(branch, forking, states)', 'true'],
    ],
  },
  'archive: a second recovery forgets the first': {
    story: 'script/newer-archive',
    edits: [
      ['cluster/databases/surviving-data.ts', 'if (earlier) return earlier;', ''],
      ['cluster/archive/newer.ts', 'end.digest !== own.digest && !hasState(id, end)', 'false'],
    ],
  },
  'archive: waits for ever for the store': {
    story: 'script/hung-store',
    edits: [['cluster/archive/store.ts', 'deadline.set(timeoutMs);', '']],
  },
  'archive: after a loss, overlooks a base': {
    story: 'script/lost-base',
    edits: [[UPKEEP, '(await inventory.missingOfBase(span)) ?? ', '']],
  },
  'archive: after a loss, overlooks its keys': {
    story: 'script/lost-keys',
    edits: [
      [UPKEEP, 'missingHead = store.keys.name;', '{}'],
      ['cluster/archive/ownership.ts', 'keys !== null && !hasKeys', 'false'],
    ],
  },
  'archive: after a loss, makes no new base': {
    story: 'script/lost-base',
    edits: [[BACKLOG, ' || span.isDamaged === true', '']],
  },
  'archive: after a loss, goes on in a damaged log': {
    story: 'script/lost-log',
    edits: [[TAKE_OVER, ' || reader.damage !== null || isInUse', ' || isInUse']],
  },
  'archive: a restore leaves out the users': {
    story: 'script/archived-names',
    edits: [[RESTORE, '...added, ', '']],
  },
  'archive: an interrupted restore counts as done': {
    story: 'script/archived-names',
    edits: [[RESTORE, "'planned', NULL)\n   FROM", "'done', NULL)\n   FROM"]],
  },
  'archive: a restore to a time misses a new fork': {
    story: 'script/late-fork',
    edits: [
      [
        'cluster/archive/holders.ts',
        'archived.namedMs ?? previousMs ??',
        'previousMs ?? archived.sinceMs ??',
      ],
    ],
  },
};
