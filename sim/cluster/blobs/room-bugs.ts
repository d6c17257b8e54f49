import type { Bug } from '../bug.ts';

/** The deliberate bugs in a volume's account of space, by name. */
export const ROOM_BUGS: Readonly<Record<string, Bug>> = {
  'room: full followers do not count': {
    story: 'blobs/full-nodes',
    edits: [['volume/store/space/account.ts', 'needed.bytes < own.bytes ? needed : own', 'own']],
  },
  'room: one full follower refuses writes': {
    story: 'blobs/full-nodes',
    edits: [['volume/store/space/room.ts', '[majority - 1]', '.at(-1)']],
  },
  'room: the application stays on a full node': {
    story: 'blobs/full-nodes',
    edits: [['application/supervisor/supervisor.ts', 'if (successors.haveMoreRoom)', 'if (false)']],
  },
  'room: the application moves between full nodes': {
    story: 'blobs/full-nodes',
    edits: [['application/supervisor/successors.ts', ' && one.hasRoom === true', '']],
  },
  'room: only growth needs room': {
    story: 'blobs/full-in-place',
    edits: [
      [
        'volume/core/write-admission.ts',
        '  const isUrgent =',
        '  if (isInside) return NO_STEPS;\n  const isUrgent =',
      ],
    ],
  },
  'room: a commit needs no room': {
    story: 'blobs/full-in-place',
    edits: [
      [
        'volume/core/write-admission.ts',
        'allowance.takeBefore({ use, bytes, commit }, onRefused)',
        'NO_STEPS',
      ],
    ],
  },
  'room: a conversion needs no room': {
    story: 'blobs/full-in-place',
    edits: [['volume/core/conversions.ts', 'inode.size + finder.companionBytes', '0']],
  },
  'room: deleting rows needs as much room as adding them': {
    story: 'blobs/full-cluster',
    edits: [['volume/core/write-admission.ts', ": 'rewrites'", ": 'sqliteFiles'"]],
  },
  'room: a full disk refuses the seal of a drop': {
    story: 'blobs/full-cluster',
    edits: [['database/requests/headers.ts', 'machine.fullDisk?.admitsHeader === true', 'false']],
  },
  'room: any change takes the reserve of deletions': {
    story: 'blobs/full-in-place',
    edits: [['volume/core/allowance.ts', "'changes', 1", "'changes', 0"]],
  },
  'room: a write does not wait for the collector': {
    story: 'blobs/full-deletions',
    edits: [['volume/store/space/account.ts', "'soon', this.#deletedBytes", "'soon'"]],
  },
  'room: a staged commit books none on other nodes': {
    story: 'attach/large-room',
    edits: [['volume/store/space/account.ts', 'sum + bookedBytes', 'sum']],
  },
  'room: a staged commit books what its checkpoint is owed': {
    story: 'attach/large-room',
    edits: [['volume/store/space/node-space.ts', 'bytes - owedBytes()', 'bytes']],
  },
  'room: a staged commit begins without it': {
    story: 'attach/large-room',
    edits: [['volume/core/commit-room.ts', '2 * size.bytes', 'size.bytes']],
  },
  'room: the pages that a commit cuts off need none': {
    story: 'src/volume/core/commit-estimate.test.ts',
    edits: [['volume/core/commit-estimate.ts', ' + cutPages * PAGE_BYTES', '']],
  },
  'room: free pages are no room': {
    story: 'blobs/full-deletions',
    edits: [['volume/store/space/room.ts', ' + Math.max(0, reusable)', '']],
  },
  'room: a deleted database keeps its space': {
    story: 'blobs/full-deletions',
    edits: [['database/history/budget.ts', '< FREE_BYTES.growth', '< 0']],
  },
  'room: the log keeps the last upload': {
    story: 'blobs/full-deletions',
    edits: [['volume/store/blobs/collection.ts', 'isShort ? 0 : ', '']],
  },
  'room: compaction fills holes': {
    story: 'blobs/old-files',
    edits: [
      ['volume/store/space/compaction.ts', ' && last.position + last.length === position', ''],
      [
        'volume/store/space/compaction.ts',
        'last.length + length }',
        'position + length - last.position }',
      ],
    ],
  },
  'room: the history forgets the blobs that it has released': {
    story: 'src/database/history/store.test.ts',
    edits: [
      [
        'database/history/history-space.ts',
        'temporaryBytes: temporaryBytes + blobs.releasedBytes',
        'temporaryBytes',
      ],
    ],
  },
};
