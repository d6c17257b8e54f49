import type { Mutation } from '../mutations.ts';
import { deposedLeaders, leaderCrashes, QUICK, restarts } from './triggers.ts';

/** Simulation settings for a busy SQLite database with slow readers and frequent checkpoints. */
const BUSY = {
  machine: 'sqlite',
  nodes: 3,
  clients: 5,
  thinkMs: 30,
  machineMs: 20,
  compactBytes: 1000,
  trailingBytes: 0,
  ...QUICK,
} as const;

/** Deliberate bugs in the handling of database pages. The simulator must detect each of them. */
export const pageMutations: readonly Mutation[] = [
  {
    name: 'overwrite-read-pages',
    what: 'a checkpoint overwrites pages that older readers still need',
    seeds: 40,
    // This bug shows only when a page is read from disk. That is rare, because a node keeps the
    // pages that it has written in memory. Restart the nodes to clear their memory.
    setup: { ...BUSY, clients: 8, machineMs: 300, longPercent: 0 },
    faults: restarts(),
    pages: (versions) => {
      versions.preserve = () => {};
    },
  },
  {
    name: 'free-read-pages',
    what: 'page versions are freed while a reader still uses them',
    seeds: 20,
    setup: BUSY,
    pages: (versions) => {
      versions.readers.forEachPin = () => {};
    },
  },
  {
    name: 'drop-no-pages',
    what: 'uncommitted page versions are kept when leadership is lost',
    seeds: 60,
    setup: BUSY,
    faults: deposedLeaders(),
    pages: (versions) => {
      versions.dropAfter = () => {
        versions.discard();
      };
    },
  },
  {
    name: 'checkpoint-newest-pages',
    what: 'a checkpoint has pages that are not committed',
    seeds: 20,
    setup: BUSY,
    faults: leaderCrashes(300),
    pages: (versions) => {
      versions.pin = versions.pinNewest.bind(versions);
    },
  },
  {
    name: 'commit-pages-at-once',
    what: 'readers see pages of entries that are not committed, or not complete',
    seeds: 20,
    setup: { ...BUSY, longPercent: 40 },
    pages: (versions) => {
      const apply = versions.apply.bind(versions);
      versions.apply = (version, body) => {
        apply(version, body);
        versions.commit(version);
      };
    },
  },
  {
    name: 'checkpoint-pages-ahead',
    what: 'a checkpoint reports a log index that is one too high',
    seeds: 20,
    setup: BUSY,
    faults: restarts(),
    pages: (versions) => {
      const pin = versions.pin.bind(versions);
      versions.pin = () => {
        const pinned = pin();
        return { ...pinned, version: pinned.version + 1 };
      };
    },
  },
];
