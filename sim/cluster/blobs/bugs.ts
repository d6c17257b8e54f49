/** Deliberate bugs in the store of large files, and above all in its garbage collector. */

import type { Bug } from '../bug.ts';

const BLOBS = 'database/blobs/volume-blobs.ts';
const COLLECTION = 'volume/store/blobs/collection.ts';
const FILES = 'database/blobs/files.ts';
const KEPT = 'cluster/history/kept-blobs.ts';
const NODE = 'database/blobs/node-blobs.ts';
const REACH = 'database/blobs/reach.ts';
const UPKEEP = 'volume/store/blobs/upkeep.ts';
const WRITER = 'volume/tables/blob-writer.ts';

/** The bugs, by name. */
export const BLOB_BUGS: Readonly<Record<string, Bug>> = {
  'blobs: a follower takes an entry without its content': {
    story: 'blobs/pushes',
    edits: [[NODE, 'missing.length === 0 ? null : this.#blobsOf(group).fetchAll(missing)', 'null']],
  },
  'blobs: a leader takes a request without its content': {
    story: 'blobs/pushes',
    edits: [[NODE, 'if (missing.length === 0) return null;', 'return null;']],
  },
  'blobs: a snapshot is installed without its content': {
    story: 'blobs/return',
    edits: [
      [
        'replication/host/snapshots/snapshot-receiver.ts',
        'this.#port.fetchEntryBlobs(path)',
        'null',
      ],
    ],
  },
  'blobs: a new name is not synced': {
    story: 'blobs/pushes',
    edits: [[FILES, 'if (before === 0) this.#noteNewName(shardOf(id));', '']],
  },
  'blobs: content is not synced': {
    story: 'blobs/pushes',
    edits: [[FILES, 'file.syncSoon(', '((done) => done(null))(']],
  },
  'blobs: the length of a file is trusted': {
    story: 'blobs/pushes',
    edits: [
      [
        BLOBS,
        'this.files.confirmedLength(id) >= length',
        'this.files.read(id, { from: length - 1, to: length }).length > 0',
      ],
    ],
  },
  'blobs: pushed content is not kept': {
    story: 'blobs/pushes',
    edits: [[BLOBS, 'this.claims.has(id) || ', '']],
  },
  'blobs: names repeat after a restore': {
    story: 'blobs/undo',
    edits: [
      [WRITER, 'blobIdOf(this.#token,', "blobIdOf(String(this.firstNewIno).padStart(16, '0'),"],
    ],
  },
  'blobs: a replaced group keeps nothing': {
    story: 'blobs/undo',
    edits: [['volume/store/blobs/collector.ts', ', ...catalog.retired.values()', '']],
  },
  'blobs: a replaced group keeps only its last state': {
    story: 'blobs/undo',
    edits: [
      [
        KEPT,
        '{ oldest, newest: replay.point.index }',
        '{ oldest: Infinity, newest: replay.point.index }',
      ],
    ],
  },
  'blobs: the present keeps nothing': {
    story: 'blobs/pushes',
    edits: [[REACH, 'live > 0 || ', '']],
  },
  'blobs: the history keeps nothing': {
    story: 'blobs/expiry',
    edits: [[KEPT, 'start?.index ?? pages.version', 'pages.version']],
  },
  'blobs: the log keeps nothing': {
    story: 'blobs/witness',
    edits: [[COLLECTION, 'this.#inLogs.add(ref.id);', '']],
  },
  'blobs: a snapshot that is being sent keeps nothing': {
    story: 'blobs/snapshot',
    edits: [[COLLECTION, 'replica.repair.oldestSent', 'Infinity']],
  },
  'blobs: a death that is not noted counts as old': {
    story: 'blobs/expiry',
    edits: [[REACH, 'died ?? newest', 'died ?? 0']],
  },
  'blobs: pins are ignored': {
    story: 'blobs/export',
    edits: [['database/blobs/pins.ts', 'this.#wide.add(pin);', '']],
  },
  'blobs: a round ignores a pin that begins after it': {
    story: 'blobs/overtaken',
    edits: [['database/blobs/pins.ts', 'this.#watches.add(watch);', '']],
  },
  'blobs: a death is noted too early': {
    story: 'blobs/expiry',
    edits: [
      [
        'volume/tables/metadata-table.ts',
        'noteDeaths(writtenIndex)',
        'noteDeaths(writtenIndex - 1)',
      ],
    ],
  },
  'blobs: rows are pruned too early': {
    story: 'blobs/expiry',
    edits: [[UPKEEP, 'await oldestKept(metadata.id)', 'metadata.writtenIndex']],
  },
  'blobs: a dead blob is appended to': {
    story: 'blobs/regrown',
    edits: [[WRITER, 'this.close(ino, open.ref.id);', ';']],
  },
  'blobs: a node that lags deletes what it has fetched': {
    story: 'blobs/return',
    seed: 2,
    edits: [[COLLECTION, 'await this.#catchUp(replica);', '']],
  },
  'blobs: nothing is deleted': {
    story: 'blobs/pushes',
    edits: [[COLLECTION, 'files.remove(id);', '']],
  },
  'blobs: the log of a witness keeps all': {
    story: 'blobs/witness',
    edits: [[COLLECTION, 'if (point === null) return;', 'return;']],
  },
  'blobs: compacted entries leave their claims': {
    story: 'blobs/compacted',
    edits: [[NODE, 'blobs.claims.noteApplied(group, uses);', '']],
  },
  'blobs: sparse ones are not rewritten': {
    story: 'blobs/idle',
    edits: [[UPKEEP, 'table.untidy.hasSparse ?', 'false ?']],
  },
  'blobs: an idle volume is collected': {
    story: 'blobs/idle',
    edits: [['volume/store/blobs/collector.ts', 'names === standing.seen', 'false']],
  },
  'blobs: dead ones do not travel with the past': {
    story: 'blobs/renewal',
    edits: [
      ['cluster/past/receiver.ts', 'await fetchKeptBlobs(this.#parts, record);', ''],
      // The check before a removal would fetch them too.
      ['cluster/scrub/departure-check.ts', 'scrubber.checkNow()', 'Promise.resolve(null)'],
    ],
  },
  'blobs: a lost one holds up the log': {
    story: 'blobs/lost-in-log',
    edits: [[COLLECTION, 'if (this.#doubted.has(ref.id)) this.#checkPresent(ref);', '']],
  },
  'blobs: a lost one holds up a snapshot': {
    story: 'blobs/lost-in-snapshot',
    edits: [[BLOBS, 'if (confirmedLength < span.to) this.#doubt(id);', '']],
  },
  'blobs: a read does not follow a rewrite': {
    story: 'blobs/slow-read',
    edits: [['volume/tables/metadata-table.ts', 'present?.ref.id === ref.id', 'true']],
  },
  'blobs: pruning wakes an idle volume': {
    story: 'blobs/idle',
    edits: [[UPKEEP, ' && writtenIndex !== this.#firstDeath.writtenIndex', '']],
  },
  'blobs: a long fetch keeps the whole log': {
    story: 'blobs/long-log',
    edits: [['replication/host/snapshots/catch-up.ts', 'this.#port.isLogOverlong()', 'false']],
  },
  'blobs: a reader misses the repair of another': {
    story: 'src/database/blobs/volume-blobs.test.ts',
    edits: [[BLOBS, '(chunks))) this.#takeOwn(chunks);', '(chunks))) return shortfall;']],
  },
  'blobs: verify repairs nothing': {
    story: 'blobs/repair',
    edits: [[BLOBS, 'await this.#replace(chunks);', ';']],
  },
};
