/** Deliberate bugs in telling a node from its clones. */

import type { Bug } from '../bug.ts';

const IDENTITY = 'replication/host/identity/identity.ts';
const PEERS = 'replication/host/identity/peer-processes.ts';

/** The bugs, by name. */
export const CLONE_BUGS: Readonly<Record<string, Bug>> = {
  'clones: the newest process wins': {
    story: 'clones/clone',
    edits: [[PEERS, 'if (peerAddress === peer.peerAddress) return null;', 'return null;']],
  },
  'clones: a lingering connection counts as alive': {
    story: 'clones/sudden-move',
    edits: [[PEERS, 'if (known.clones.has(keyOf(peer))) return', 'return']],
  },
  'clones: an old image may move': {
    story: 'clones/clone',
    edits: [[PEERS, '!isElsewhere || !wentBack(known, peer)', 'true']],
  },
  'clones: no check at the start': {
    story: 'clones/absent-original',
    edits: [[IDENTITY, 'if (!this.#needsCheck())', 'if (true)']],
  },
  'clones: a clone forgets what it is': {
    story: 'clones/clone',
    edits: [[IDENTITY, 'this.#note({ clone: { original, evidence } })', 'void 0']],
  },
  'clones: a move never ends': {
    story: 'clones/old-directory',
    edits: [[IDENTITY, 'if (isAccepted || unmoved.length === 0)', 'if (false)']],
  },
  'clones: a second cluster forgets what it is': {
    story: 'clones/founder',
    edits: [[IDENTITY, 'this.#note({ formerCluster: address })', 'void 0']],
  },
  'clones: equal ids hide different clusters': {
    story: 'clones/loners',
    edits: [['replication/peer/same-node.ts', 'isForeign ? admit', 'false ? admit']],
  },
  'clones: separate keeps the sinks': {
    story: 'clones/separate',
    edits: [['cluster/catalog/origin.ts', "removeSinks('databases'),", '']],
  },
  'clones: separate keeps the archive': {
    story: 'clones/separate',
    edits: [['cluster/catalog/origin.ts', "withoutNotes('cluster', ", 'withoutNotes(']],
  },
};
