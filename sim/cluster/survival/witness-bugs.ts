/** Deliberate bugs in what a witness keeps for a voter with data. */

import type { Bug } from '../bug.ts';

const HANDOFF = 'replication/host/handoff/handoff.ts';
const RULES = 'replication/host/handoff/rules.ts';
const SNAPSHOTS = 'replication/host/handoff/snapshots.ts';
const STORE = 'replication/host/handoff/store.ts';

/** The bugs by name. */
export const WITNESS_BUGS: Readonly<Record<string, Bug>> = {
  'witness: it keeps only the end of its log': {
    story: 'survival/rows',
    edits: [[HANDOFF, 'if (safe >= through) return true;', 'return true;']],
  },
  'witness: it unloads a group before it has campaigned': {
    story: 'survival/crowded',
    edits: [['replication/host/groups/idle-groups.ts', 'this.#awaitsElection(hosted)', 'false']],
  },
  'witness: one voter with data is enough': {
    story: 'survival/asleep',
    edits: [[RULES, '[minority] ?? 0', '[0] ?? 0']],
  },
  'witness: it collects the blobs of the entries that it keeps': {
    story: 'survival/files',
    seed: 2,
    edits: [['database/blobs/handoff-blobs.ts', 'all.addAll(ids);', '']],
  },
  'witness: a loaded database gives it only a position': {
    story: 'survival/databases',
    edits: [[SNAPSHOTS, "'nothing yet' : 'content'", "'nothing yet' : 'position'"]],
  },
  'witness: it deletes a base as any installed snapshot': {
    story: 'survival/databases',
    edits: [
      ['replication/host/snapshots/snapshot-traffic.ts', 'if (this.#witness !== null) return;', ''],
    ],
  },
  'witness: a restart forgets its files': {
    story: 'survival/restarts',
    edits: [[STORE, 'parseHandoffName(name) ?? []', '[]']],
  },
  'witness: it deletes nothing when the voter has caught up': {
    story: 'survival/caught-up',
    edits: [[HANDOFF, '({ group, through: safe })', '({ group, through: 0 })']],
  },
  'witness: it slows no writer': {
    story: 'survival/small-slow',
    edits: [[HANDOFF, "course.kind === 'slow' ? course.bytesPerMs : Infinity", 'Infinity']],
  },
  'witness: it gives up in silence': {
    story: 'survival/small-stopped',
    edits: [[HANDOFF, 'isFileMissing || this.#store.gapOf(group) !== null', 'false']],
  },
  'witness: it assumes that no voter passes a gap unseen': {
    story: 'survival/past-gap',
    edits: [[HANDOFF, '!this.#givenUp.has(group)', 'false']],
  },
  'witness: the background check leaves out its blobs': {
    story: 'survival/decayed-blobs',
    edits: [['cluster/scrub/named-blobs.ts', 'if (handoff === undefined) return;', 'return;']],
  },
  'witness: the background check leaves out its entries': {
    story: 'survival/decayed-entries',
    edits: [['cluster/scrub/handoff.ts', 'this.#handoff.read(file)?.entries ?? []', '[]']],
  },
  'witness: the background check leaves out its bases': {
    story: 'survival/decayed-base',
    edits: [['cluster/scrub/handoff.ts', 'if (base === null) return;', 'return;']],
  },
  'witness: it drops the last copy for room': {
    story: 'src/replication/host/groups/witness.test.ts',
    edits: [[HANDOFF, 'this.#lastKeptOf(group, furthest)', 'this.#lastKeptOf(group)']],
  },
};
