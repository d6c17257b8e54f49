/** Deliberate bugs in volumes. */

import type { Bug } from '../bug.ts';

const FINDER = 'volume/core/commit-finder.ts';
const CUT = 'volume/past/cut.ts';
const GATE = 'volume/store/durable-count.ts';
const BATCH = 'volume/store/commit-batch.ts';
const RETURNED = 'volume/fuse/returned-messages.ts';
const SPLICE = 'application/proxy/splice.ts';
const LISTING = 'volume/core/listing.ts';
const QUEUE = 'volume/store/queue.ts';
const WAITS = 'volume/core/waits.ts';
const WAL = 'volume/core/wal-index.ts';

/** The bugs, by name. */
export const VOLUME_BUGS: Readonly<Record<string, Bug>> = {
  'volume: an overwritten WAL commit stays': {
    story: 'volume/wal',
    edits: [[WAL, 'changed.addAll(this.#frames.slice(this.#committedFrames, end));', '']],
  },
  'volume: pages that a WAL commit cut off stay away': {
    story: 'script/cut-taken-back',
    edits: [
      [FINDER, 'changed.addAll(pagesAfter({ after: this.#pageCount, last: pageCount }));', ''],
    ],
  },
  'volume: a mark in the WAL is a commit': {
    story: 'volume/wal',
    edits: [[WAL, 'if (!isSame(checksum, checksumAt(frame, 16))) return null;', '']],
  },
  'volume: an overwritten frame of a WAL stays valid': {
    story: 'sim/volume/wal-index.test.ts',
    edits: [[WAL, 'at <= last + 1; at++', 'at < first; at++']],
  },
  'volume: each header of a WAL checks all later frames': {
    story: 'sim/volume/wal-index.test.ts',
    edits: [[WAL, '!this.#staysValid(frameAt(position), frame)', 'true']],
  },
  'volume: a WAL commit changes the main file': {
    story: 'volume/wal',
    seed: 3,
    edits: [['volume/core/old-pages.ts', 'if (mayKeep && main.isShared(page))', 'if (false)']],
  },
  'volume: close does not wait': {
    story: 'script/cut-off-close',
    seed: 2,
    edits: [[WAITS, 'closeWaits(call)', 'false']],
  },
  'volume: rename does not wait': {
    story: 'script/cut-off-rename',
    edits: [['volume/core/volume.ts', 'mode);\n    this.#call = NAME_CALL;', 'mode);']],
  },
  'volume: a ctime confirms what no majority has': {
    story: 'script/late-ctime',
    edits: [[QUEUE, 'reach(this.#beforeCtimes)', 'reach(0)']],
  },
  'volume: a commit does not wait': {
    story: 'volume/wal',
    edits: [[FINDER, "this.#onSent('commit')", "this.#onSent('nothing')"]],
  },
  'volume: a write without a journal is a checkpoint': {
    story: 'volume/no-journal',
    edits: [[FINDER, 'if (this.#wal?.has(page) !== true) return false;', ';']],
  },
  'volume: a super-journal decides nothing': {
    story: 'volume/journals',
    edits: [['volume/core/sqlite-names.ts', 'mainOfSuperJournal(slot.name) !== null', 'false']],
  },
  'volume: a commit overtakes earlier writes': {
    story: 'src/volume/store/queue.test.ts',
    edits: [
      [
        'volume/store/shipper.ts',
        'this.#queue.push({',
        'this.#queue.splice(shipment.soleCommit && this.open?.files ? -1 : Infinity, 0, {',
      ],
    ],
  },
  'volume: hold counts only the calls that wait': {
    story: 'volume/brief-hold',
    edits: [[RETURNED, '!waits &&', 'waits &&']],
  },
  'volume: hold misses the last call': {
    story: 'volume/brief-hold',
    seed: 3,
    edits: [[RETURNED, 'this.#count = sent', 'this.#count = this.#sentBefore']],
  },
  'volume: gate does not wait for a majority': {
    story: 'volume/brief-gate',
    edits: [[GATE, 'await this.#ship(shipment);', ';']],
  },
  'volume: gate misses messages on their way': {
    story: 'src/volume/store/durable-count.test.ts',
    edits: [[GATE, 'if (count > this.#taken)', 'if (false)']],
  },
  'volume: gate takes later messages as durable': {
    story: 'script/cut-gated-backlog',
    edits: [[GATE, 'this.#pending.delete(shipment)', 'this.#pending.clear()']],
  },
  'volume: gate lets an end pass': {
    story: 'volume/brief-gate',
    edits: [[SPLICE, "item === 'reset' ? null", "typeof item === 'string' ? null"]],
  },
  'volume: gate opens when the term ends': {
    story: 'volume/brief-gate',
    edits: [[SPLICE, 'onAllowed, onLost', 'onAllowed, onAllowed']],
  },
  'volume: gate is open for other nodes': {
    story: 'volume/brief-gate',
    edits: [
      [
        'application/proxy/proxy.ts',
        'this.#splice(stream, reached)',
        'this.#splice(stream, { ...reached, instance: null })',
      ],
    ],
  },
  'volume: gate turns a failure into an end': {
    story: 'volume/brief-gate',
    edits: [[SPLICE, "from.take('reset')", "from.take('end')"]],
  },
  'volume: gate joins commits with the older page': {
    story: 'volume/gate-alone',
    seed: 2,
    edits: [
      [
        BATCH,
        'this.#pages.set(page, content)',
        'this.#pages.set(page, this.#pages.get(page) ?? content)',
      ],
    ],
  },
  'volume: gate keeps pages that were cut off': {
    story: 'script/grow-and-shrink',
    edits: [[BATCH, 'page <= pageCount', 'true']],
  },
  'volume: gate reads pages before their commit': {
    story: 'src/volume/store/queue.test.ts',
    edits: [[QUEUE, '?.changesAnyOf(asked.numbers) === true', ' === null']],
  },
  'volume: a read overtakes a write': {
    story: 'script/read-own-write',
    edits: [[QUEUE, 'batch.contentChangesOf(question.ino)', '[]']],
  },
  'volume: a truncation leaves a block whole': {
    story: 'script/regrown-block',
    edits: [['volume/tables/block-statements.ts', 'if (kept > 0)', 'if (false)']],
  },
  'volume: restore leaves out the commits after a position': {
    story: 'volume/restores-alone',
    edits: [[CUT, 'commits.slice(0, count)', '[]']],
  },
  'volume: restore takes commits after its time': {
    story: 'volume/restores-alone',
    edits: [['volume/past/label-scan.ts', "place === 'after' ||", '']],
  },
  'volume: restore takes commits that follow a missing change of the folder': {
    story: 'volume/slow-clock',
    edits: [['volume/past/label-scan.ts', 'label.metadataIndex > metadataIndex', 'false']],
  },
  'volume: restore keeps the databases that came later': {
    story: 'volume/late-revival',
    edits: [
      ['volume/past/restore-attempt.ts', 'this.#replaced.has(old.id) ||', 'true ||'],
      ['volume/past/restore-rows.ts', 'NOT EXISTS (SELECT 1 FROM spared)', 'true'],
    ],
  },
  'volume: restore lets a copy start before all databases are replaced': {
    story: 'volume/restores-skewed',
    edits: [['volume/service/volumes.ts', 'await whenSwitched(this.#parts, name);', '']],
  },
  'volume: restore is undone with the restored files': {
    story: 'volume/restores-alone',
    seed: 2,
    edits: [['volume/past/moment.ts', 'namedMs >= (metadata.endedMs ?? Infinity)', 'false']],
  },
  'volume: restore lacks the last commits of a term': {
    story: 'script/end-after-commit',
    edits: [['volume/tables/positions.ts', "this.#changed.add(String(row['token']));", ';']],
  },
  'volume: restore takes what the archive has of each database': {
    story: 'volume/restores-archive',
    edits: [
      ['volume/past/moment.ts', 'scanned.push({', 'if (found.index !== null) scanned.push({'],
    ],
  },
  'volume: a retry has a new key': {
    story: 'script/lost-replies',
    edits: [['volume/tables/group.ts', 'key ??= this', 'key = this']],
  },
  'volume: SQL from outside may write': {
    story: 'volume/wal',
    edits: [['database/machine/machine.ts', 'this.#header?.isOfVolume !== true', 'true']],
  },
  'volume: begins empty although a node has files': {
    story: 'script/late-owner',
    seed: 2,
    edits: [
      ['volume/tables/folder-choice.ts', 'fingerprint === null && owners.length > 0', 'false'],
    ],
  },
  'volume: extended attributes are not moved in': {
    story: 'volume/wal',
    edits: [['volume/store/move-in.ts', 'if (xattrs.size > 0)', 'if (false)']],
  },
  'volume: extended attributes of a new file are not stored': {
    story: 'volume/wal',
    edits: [['volume/core/tree.ts', 'if (xattrs.size > 0)', 'if (false)']],
  },
  'volume: deleted files that were open stay': {
    story: 'volume/wal',
    edits: [['volume/tables/metadata-table.ts', "['DELETE FROM inode WHERE links = 0'],", '']],
  },
  'volume: commits overlap under the gate': {
    story: 'joint/slow-database',
    edits: [[BATCH, 'this.#returned + later.#returned === 0', 'true']],
  },
  'volume: overlapping commits return out of order': {
    story: 'volume/writers-alone',
    edits: [
      [
        'volume/store/shipper.ts',
        'queued.isStored = true;',
        'queued.isStored = true; queued.done.resolve();',
      ],
    ],
  },
  'volume: overlapping commits overtake an upload': {
    story: 'src/volume/store/queue.test.ts',
    edits: [
      [
        QUEUE,
        "earlier.kind === 'batch' &&",
        "earlier.files ? Boolean(later.soleCommit) : earlier.kind === 'batch' &&",
      ],
    ],
  },
  'volume: a paced writer pauses in a held update': {
    story: 'src/volume/store/queue.test.ts',
    edits: [[QUEUE, 'this.#hold === null ? this.#pace', 'true ? this.#pace']],
  },
  'volume: the offsets of a listing are positions': {
    story: 'sim/volume/fuse-calls.test.ts',
    edits: [
      [LISTING, '=> this.#entries.has(name))', '=> false)'],
      [LISTING, 'this.#lastOffset += added.length', 'this.#lastOffset = 1000'],
    ],
  },
  'volume: FUSE replies without waiting': {
    story: 'sim/volume/fuse-calls.test.ts',
    edits: [['volume/fuse/calls.ts', 'wait: outcome.wait', 'wait: NO_WAIT']],
  },
  'volume: a call waits only for the first shipment': {
    story: 'src/volume/store/shipper.test.ts',
    edits: [['volume/store/shipper.ts', 'this.#queue.findLast(', 'this.#queue.find(']],
  },
};
