/** Deliberate bugs in volumes. */

import type { Edit } from '../bugs.ts';

const FINDER = 'volume/core/commit-finder.ts';
const GATE = 'cluster/volume/gate.ts';
const BATCH = 'cluster/volume/commit-batch.ts';
const RETURNED = 'volume/fuse/returned-messages.ts';
const SPLICE = 'cluster/proxy/splice.ts';
const QUEUE = 'cluster/volume/queue.ts';
const WAITS = 'volume/core/waits.ts';
const WAL = 'volume/core/wal-index.ts';

/** The edits of each bug, by its name. */
export const VOLUME_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'volume: an overwritten WAL commit stays': [
    [WAL, 'changed.addAll(this.#frames.slice(this.#committedFrames, end));', ''],
  ],
  'volume: pages that a WAL commit cut off stay away': [
    [FINDER, 'changed.addAll(pagesAfter({ after: this.#pageCount, last: pageCount }));', ''],
  ],
  'volume: a mark in the WAL is a commit': [
    [WAL, 'if (!isSame(checksum, checksumAt(frame, 16))) return false;', ''],
  ],
  'volume: a WAL commit changes the main file': [
    [FINDER, 'yield* this.main.preserve(changed);', ''],
  ],
  'volume: close does not wait': [[WAITS, 'closeWaits(call)', 'false']],
  'volume: rename does not wait': [
    ['volume/core/volume.ts', 'mode);\n    this.#call = NAME_CALL;', 'mode);'],
  ],
  'volume: a commit does not wait': [[FINDER, "return 'commit';", "return 'nothing';"]],
  'volume: a write without a journal is a checkpoint': [
    [FINDER, 'if (this.#wal?.has(page) !== true) return false;', ';'],
  ],
  'volume: a super-journal decides nothing': [
    ['volume/core/sqlite-names.ts', 'mainOfSuperJournal(slot.name) !== null', 'false'],
  ],
  'volume: a commit overtakes earlier writes': [
    [
      'cluster/volume/shipper.ts',
      'this.#queue.push({',
      "this.#queue.splice('token' in shipment && this.open?.add ? -1 : Infinity, 0, {",
    ],
  ],
  'volume: hold counts only the calls that wait': [[RETURNED, '!waits &&', 'waits &&']],
  'volume: hold misses the last call': [
    [RETURNED, 'this.#count = sent', 'this.#count = this.#sentBefore'],
  ],
  'volume: gate does not wait for a majority': [[GATE, 'await this.#ship(shipment);', ';']],
  'volume: gate misses messages on their way': [[GATE, 'if (count > this.#taken)', 'if (false)']],
  'volume: gate takes later messages as durable': [
    [GATE, 'this.#pending.delete(shipment)', 'this.#pending.clear()'],
  ],
  'volume: gate lets an end pass': [
    [SPLICE, "item === 'reset' ? null", "typeof item === 'string' ? null"],
  ],
  'volume: gate opens when the term ends': [[SPLICE, 'onAllowed, onLost', 'onAllowed, onAllowed']],
  'volume: gate is open for other nodes': [
    [
      'cluster/proxy/proxy.ts',
      'this.#splice(stream, reached)',
      'this.#splice(stream, { ...reached, copy: null })',
    ],
  ],
  'volume: gate turns a failure into an end': [[SPLICE, "from.take('reset')", "from.take('end')"]],
  'volume: gate joins commits with the older page': [
    [
      BATCH,
      'this.#pages.set(page, content)',
      'this.#pages.set(page, this.#pages.get(page) ?? content)',
    ],
  ],
  'volume: gate keeps pages that were cut off': [[BATCH, 'page <= pageCount', 'true']],
  'volume: gate reads pages before their commit': [
    [QUEUE, 'one.changesAnyOf(asked.numbers)', 'false'],
  ],
  'volume: a read overtakes a write': [[QUEUE, 'one.changesBytesOf(question.ino)', 'false']],
  'volume: a truncation leaves a block whole': [
    ['cluster/volume/folder-batch.ts', 'if (kept > 0)', 'if (false)'],
  ],
  'volume: restore leaves out the commits after a position': [
    ['cluster/volume/past/moment.ts', 'withoutGaps(commits)', '[]'],
  ],
  'volume: restore takes commits after its time': [
    ['cluster/volume/past/label-scan.ts', "place === 'after' ||", ''],
  ],
  'volume: restore takes commits that follow a missing change of the folder': [
    ['cluster/volume/past/label-scan.ts', 'label.folderIndex > folderIndex', 'false'],
  ],
  'volume: restore keeps the databases that came later': [
    ['cluster/volume/past/restore-attempt.ts', 'this.#replaced.has(old.id) ||', 'true ||'],
    ['cluster/volume/past/restore-rows.ts', 'NOT EXISTS (SELECT 1 FROM spared)', 'true'],
  ],
  'volume: restore lets a copy start before all databases are replaced': [
    ['cluster/volume/volumes.ts', 'await whenSwitched(this.#parts, name);', ''],
  ],
  'volume: restore is undone with the restored files': [
    ['cluster/volume/past/moment.ts', 'namedMs >= (folder.endedMs ?? Infinity)', 'false'],
  ],
  'volume: restore lacks the last commits of a term': [
    ['cluster/volume/positions.ts', "this.#changed.add(String(row['token']));", ';'],
  ],
  'volume: restore takes what the archive has of each database': [
    [
      'cluster/volume/past/moment.ts',
      'if (group === undefined) throw',
      'if (group === undefined) continue; else if (false) throw',
    ],
  ],
  'volume: a retry has a new key': [['cluster/volume/group.ts', 'key ??= this', 'key = this']],
  'volume: SQL from outside may write': [
    ['database/machine/machine.ts', 'this.#header?.isOfVolume !== true', 'true'],
  ],
  'volume: begins empty although a node has files': [
    ['cluster/volume/volumes.ts', 'fingerprint === null && owners.length > 0', 'false'],
  ],
  'volume: deleted files that were open stay': [
    ['cluster/volume/folder-table.ts', "['DELETE FROM inode WHERE links = 0'],", ''],
  ],
};
