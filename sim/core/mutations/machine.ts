import type { Mutation } from '../mutations.ts';
import { leaderCrashes, QUICK } from './triggers.ts';

/**
 * A scenario in which transactions span several log entries, and leaders crash before they have
 * replicated all entries of a transaction.
 */
const PARTS = {
  setup: { nodes: 3, clients: 5, thinkMs: 50, longPercent: 60, uncommittedBytesMax: 1, ...QUICK },
  faults: leaderCrashes(300),
} as const;

/** Deliberate bugs in the simplified state machine that the simulator uses in place of SQLite. */
export const machineMutations: readonly Mutation[] = [
  {
    name: 'publish-parts',
    what: 'each entry of a multi-entry transaction becomes visible separately',
    seeds: 60,
    ...PARTS,
    breaks: 'parts take effect together',
  },
  {
    name: 'keep-incomplete-parts',
    what: 'an unfinished transaction of an earlier leader is merged into the next transaction',
    seeds: 200,
    ...PARTS,
    breaks: 'a new transaction ends an open one',
  },
  {
    name: 'checkpoint-uncommitted',
    what: 'a checkpoint holds values that are not committed',
    seeds: 100,
    breaks: 'only committed values are in a checkpoint',
  },
  {
    name: 'checkpoint-inside-transaction',
    what: 'a checkpoint covers the first entries of a transaction, but omits their changes',
    seeds: 200,
    ...PARTS,
    setup: { ...PARTS.setup, compactBytes: 400, trailingBytes: 0 },
    breaks: 'a checkpoint precedes an open transaction',
  },
  {
    name: 'read-uncommitted',
    what: 'readers see uncommitted changes on the leader',
    seeds: 60,
    breaks: 'readers see committed values',
  },
  {
    name: 'reader-moves',
    what: 'a reader sees changes committed after it started',
    seeds: 60,
    breaks: 'readers see one version',
  },
  {
    name: 'ignore-checksums',
    what: 'a corrupted page is read without an error',
    seeds: 100,
    breaks: 'pages have checksums',
  },
  {
    name: 'stand-on-committed',
    what: 'an entry records the committed state as its base, although it ran on a newer state',
    seeds: 40,
    breaks: 'entries build on the newest state',
  },
];
