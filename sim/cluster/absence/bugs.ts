/** Deliberate bugs in what nodes keep for an absent member, and in the sleep between commits. */

import type { Bug } from '../bug.ts';

const ENTRIES = 'replication/host/missed/missed-entries.ts';
const FILES = 'replication/host/missed/files.ts';
const LIMITS = 'replication/host/missed/limits.ts';

/** The bugs by name. */
export const ABSENCE_BUGS: Readonly<Record<string, Bug>> = {
  'absence: only the leader keeps entries': {
    story: 'absence/restarts',
    edits: [
      [ENTRIES, 'if (hosted === undefined)', 'if (hosted === undefined || !replica.isLeader)'],
    ],
  },
  'absence: a restart forgets the files': {
    story: 'absence/restarts',
    edits: [[FILES, 'disk.exists(path) ? this.#open() : null', 'null']],
  },
  'absence: the blobs of kept entries are collected': {
    story: 'absence/files',
    edits: [['volume/store/blobs/collection.ts', 'this.#inLogs.addAll(ids);', '']],
  },
  'absence: a chain believes a member that has lost its commit index': {
    story: 'absence/chain',
    edits: [['replication/chain/link.ts', 'this.#tryOldestKept(state);', '']],
  },
  'absence: the files outlast the need': {
    story: 'absence/removal',
    edits: [[ENTRIES, 'this.files.release({ group: range.hosted.plan.group, through });', '']],
  },
  'absence: more is kept than a snapshot costs': {
    story: 'absence/long',
    edits: [[LIMITS, 'stateBytes / 2', 'Infinity']],
  },
  'absence: the files of a node have no limit': {
    story: 'absence/limit',
    edits: [[LIMITS, 'Math.min(nodeBytesMaxOf(limits), ', 'Math.min(']],
  },
  'absence: the files stay on a full disk': {
    story: 'absence/full-disk',
    edits: [[ENTRIES, 'this.#makeRoom([]);', '']],
  },
  'absence: a log keeps what all members have': {
    story: 'absence/trailing',
    edits: [['replication/replica/compaction.ts', 'this.#point(held, 0)', '0']],
  },
  'absence: a log drops what an absent member lacks': {
    story: 'absence/trailing',
    edits: [['replication/replica/compaction.ts', 'this.#point(held, 0)', 'wanted']],
  },
  'absence: a database sleeps between its commits': {
    story: 'absence/steady',
    edits: [
      ['replication/host/groups/idle-groups.ts', 'return !awaitsCommit ||', 'return true ||'],
    ],
  },
};
