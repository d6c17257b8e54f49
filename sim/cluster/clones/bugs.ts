/** Deliberate bugs in telling a node from its clones. */

import type { Edit } from '../bugs.ts';

const IDENTITY = 'replication/host/identity/identity.ts';
const PEERS = 'replication/host/identity/peer-processes.ts';

/** The edits of each bug, by its name. */
export const CLONE_BUGS: Readonly<Record<string, readonly Edit[]>> = {
  'clones: the newest process wins': [
    [PEERS, 'if (peerAddress === peer.peerAddress) return null;', 'return null;'],
  ],
  'clones: a lingering connection counts as alive': [
    [PEERS, 'if (known.clones.has(keyOf(peer))) return', 'return'],
  ],
  'clones: an old image may move': [[PEERS, '!isElsewhere || !wentBack(known, peer)', 'true']],
  'clones: no check at the start': [[IDENTITY, 'if (!this.#needsCheck())', 'if (true)']],
  'clones: a clone forgets what it is': [
    [IDENTITY, 'this.#note({ clone: { original, evidence } })', 'void 0'],
  ],
  'clones: a move never ends': [
    [IDENTITY, 'if (isAccepted || unmoved.length === 0)', 'if (false)'],
  ],
  'clones: a second cluster forgets what it is': [
    [IDENTITY, 'this.#note({ formerCluster: address })', 'void 0'],
  ],
  'clones: equal ids hide different clusters': [
    ['replication/peer/same-node.ts', 'isForeign ? admit', 'false ? admit'],
  ],
  'clones: separate keeps the sinks': [
    ['cluster/catalog/origin.ts', "removeSinks('databases'),", ''],
  ],
  'clones: separate keeps the archive': [['cluster/catalog/origin.ts', "IN ('cluster', ", 'IN (']],
};
