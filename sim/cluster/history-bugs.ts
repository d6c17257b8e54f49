/** The deliberate bugs in history and in the archive. */

import type { Edit } from './bugs.ts';

const BACKLOG = 'cluster/archive/backlog.ts';
const CHANGES = 'cluster/archive/catalog-changes.ts';
const LOG = 'cluster/archive/log-writer.ts';
const INVENTORY = 'cluster/archive/inventory.ts';
const SEALED = 'cluster/archive/sealed-store.ts';
const TAKE_OVER = 'cluster/archive/take-over.ts';
const UPKEEP = 'cluster/archive/upkeep.ts';
const RECORDER = 'database/history/recorder.ts';
const REPLAY = 'database/history/replay.ts';
const RESTORE = 'cluster/archive/restore-cluster.ts';

/** The edits of each bug, by its name. */
export const HISTORY_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'history: the undo blocks are not synced': [[RECORDER, 'yield* this.#sync();', '']],
  'history: a replay goes one commit too far': [
    [REPLAY, 'this.isDone = index === this.#moment.index;', ''],
    [REPLAY, '{ index, clockMs }, this.#moment', '{ index: index - 1, clockMs }, this.#moment'],
  ],
  'history: a replay ends within a transaction': [[REPLAY, 'if (entry.ends)', 'if (true)']],
  'history: an index before a load means the load': [
    ['cluster/history/timeline.ts', 'begins <= moment.index) ?? lineage[0]', 'true) ?? lineage[0]'],
  ],
  'history: a replaced database leaves no file': [
    ['cluster/local/database-node.ts', 'opened().history.retire(group, directory)', '[]'],
  ],
  'archive: a writer ignores that another was first': [
    [SEALED, "bytes)) === 'created'", "bytes)) !== 'unsupported'"],
  ],
  'archive: a takeover calls a group whole that has ended': [
    [CHANGES, "ending: 'cut'", "ending: 'whole'"],
  ],
  'archive: no warning for an end that is not uploaded': [
    ['cluster/archive/choose.ts', "endedMs === null || ending === 'whole'", "ending !== 'cut'"],
  ],
  'archive: misses a rename': [
    [CHANGES, '...before, ...names, name, lineage', 'name, ...before, ...names, lineage'],
  ],
  'archive: misses the last entries before a load': [
    [
      CHANGES,
      'lineage, begins, endedMs, settings',
      "...(endedMs && { ending: 'whole' }), lineage, begins, endedMs, settings",
    ],
  ],
  'archive: a new base skips the entries of its upload': [
    [BACKLOG, 'first: renews.number + 1', 'first: log.last + 1'],
  ],
  'archive: deletes entries that it needs': [[LOG, 'log?.first ?? first', 'log?.last ?? first']],
  'archive: deletes the base of an idle database': [[INVENTORY, '!used.has(id) && ', '']],
  'archive: a span expires too early': [
    ['cluster/archive/manifest.ts', 'isOld(addedMs)', 'addedMs > 0'],
  ],
  'archive: deletes no log objects': [[UPKEEP, "inventory.below('log', needed),", '']],
  'archive: a new key loses the earlier data keys': [
    ['cluster/archive/keys.ts', '...(old?.dataKeys ?? []), added', 'added'],
  ],
  'archive: a takeover does not end the earlier databases': [
    [
      CHANGES,
      'known?.ending === null) {',
      'key === keyOf(cluster, group) && known?.ending === null) {',
    ],
  ],
  'archive: overlooks a database that wakes': [
    ['replication/host/groups/groups.ts', 'this.onWoken(id);', ''],
  ],
  'archive: overlooks a change of settings': [[CHANGES, ' && a.stored === b.stored', '']],
  'archive: trusts the order of a listing': [[SEALED, 'all.sort((a, b) => a - b)', 'all']],
  'archive: trusts a store that ignores conditions': [
    [TAKE_OVER, "first) === 'exists'", "first) !== 'unsupported'"],
  ],
  'archive: insists on conditions': [[TAKE_OVER, 'await obeysConditions(plain)', 'true']],
  'archive: waits for ever for the store': [
    ['cluster/archive/store.ts', 'withTimeout({ clock, timeoutMs }, request)', 'request()'],
  ],
  'archive: after a loss, overlooks a base': [
    [UPKEEP, '(await inventory.missingOfBase(span)) ?? ', ''],
  ],
  'archive: after a loss, overlooks its keys': [[UPKEEP, 'missingHead = store.keys.name;', '{}']],
  'archive: after a loss, makes no new base': [[BACKLOG, ' || span.isDamaged === true', '']],
  'archive: after a loss, goes on in a damaged log': [
    [TAKE_OVER, ' || reader.damage !== null || isInUse', ' || isInUse'],
  ],
  'archive: a restore leaves out the users': [[RESTORE, '...added, ', '']],
  'archive: an interrupted restore counts as done': [
    [RESTORE, "'planned', NULL)\n   FROM", "'done', NULL)\n   FROM"],
  ],
  'archive: a restore to a time misses a new fork': [
    [
      'cluster/archive/holders.ts',
      'archived.namedMs ?? previousMs ??',
      'previousMs ?? archived.sinceMs ??',
    ],
  ],
};
