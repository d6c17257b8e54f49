import type { Executed, Machine } from '../../../src/replication/replica/machine.ts';
import type { Mutation } from '../mutations.ts';
import { deposedLeaders, QUICK, wipedFollower } from './triggers.ts';

/** Settings that compact the log every few entries. */
const EAGER_COMPACTION = { compactBytes: 400, trailingBytes: 0 } as const;

/** Deliberate bugs in the state machine, injected to test that the simulator detects them. */
export const stateMutations: readonly Mutation[] = [
  {
    name: 'skip-entry',
    what: 'the last entry is skipped when several entries are applied together',
    seeds: 30,
    machine: (machine) =>
      patch(machine, {
        apply: (entries, through) =>
          machine.apply(entries.length < 2 ? entries : entries.slice(0, -1), through),
      }),
  },
  {
    name: 'keep-uncommitted',
    what: 'uncommitted changes are kept after leadership is lost',
    seeds: 60,
    setup: { nodes: 3, clients: 5, thinkMs: 50, ...QUICK },
    faults: deposedLeaders(),
    machine: (machine) => patch(machine, { follow: () => {} }),
  },
  {
    name: 'persist-nothing',
    what: 'the state is reported as durable without being written',
    seeds: 60,
    setup: EAGER_COMPACTION,
    machine: (machine) =>
      patch(machine, {
        persist: (done) => {
          done(machine.applied);
        },
      }),
  },
  {
    name: 'persist-index-ahead',
    what: 'a checkpoint reports a log index that is one too high',
    seeds: 60,
    setup: EAGER_COMPACTION,
    machine: (machine) =>
      patch(machine, {
        persist: (done) => {
          machine.persist((durable) => {
            done(durable + 1);
          });
        },
      }),
  },
  {
    name: 'restore-nothing',
    what: 'the state machine ignores an installed snapshot',
    seeds: 60,
    setup: EAGER_COMPACTION,
    machine: (machine) =>
      patch(machine, {
        restore: (_path, done) => {
          machine.persist(() => {
            done(machine.applied + 5);
          });
        },
      }),
  },
  {
    name: 'snapshot-index-ahead',
    what: 'a snapshot reports a log index that is one too high',
    seeds: 60,
    setup: EAGER_COMPACTION,
    machine: (machine) =>
      patch(machine, {
        snapshot: (path, done) => {
          machine.snapshot(path, (outcome) => {
            done(outcome.ok ? { ...outcome, index: outcome.index + 1 } : outcome);
          });
        },
      }),
  },
  {
    name: 'applied-index-before-data',
    what: 'after a restart the applied index is ahead of the data by one entry (etcd #13766)',
    seeds: 20,
    machine: (machine) => withWrongAppliedIndex(machine, 1),
  },
  {
    name: 'applied-index-after-data',
    what: 'after a restart the applied index is behind the data by one entry',
    seeds: 20,
    machine: (machine) => withWrongAppliedIndex(machine, -1),
  },
  {
    name: 'lose-part',
    what: 'a multi-entry transaction is appended without its first entry',
    seeds: 20,
    machine: (machine) => {
      const run = machine.run.bind(machine);
      machine.run = (op, options) => withoutFirstEntry(run(op, options));
      return machine;
    },
  },
  {
    name: 'admit-anyone',
    what: 'a node with a re-created data directory may rejoin under its old id',
    seeds: 60,
    setup: { nodes: 3, ...QUICK },
    faults: wipedFollower(),
    host: (host) => {
      host.identity.admit = () => null;
      host.identity.admitJoin = () => null;
    },
  },
];

function withoutFirstEntry(executed: Executed): Executed {
  if (executed.kind !== 'exclusive') return executed;
  return {
    ...executed,
    run: (done) => {
      executed.run((finished) => {
        const entries = [...finished.entries];
        done({ ...finished, entries: entries.length > 1 ? entries.slice(1) : entries });
      });
    },
  };
}

/** Wraps `machine`, overriding the methods in `calls`. */
function patch(machine: Machine, calls: Partial<Machine>): Machine {
  return {
    get applied() {
      return machine.applied;
    },
    get digest() {
      return machine.digest;
    },
    get hasChanges() {
      return machine.hasChanges;
    },
    get onFatal() {
      return machine.onFatal;
    },
    set onFatal(report: (error: Error) => void) {
      machine.onFatal = report;
    },
    get onDamaged() {
      return machine.onDamaged;
    },
    set onDamaged(report: () => void) {
      machine.onDamaged = report;
    },
    finish: () => machine.finish(),
    added: (index, data) => {
      machine.added(index, data);
    },
    follow: () => {
      machine.follow();
    },
    apply: (entries, through) => machine.apply(entries, through),
    persist: (done) => {
      machine.persist(done);
    },
    snapshot: (path, done) => {
      machine.snapshot(path, done);
    },
    restore: (path, done) => {
      machine.restore(path, done);
    },
    close: () => machine.close(),
    ...calls,
  };
}

/** Wraps `machine` so that its applied index is off by `by` until it applies an entry. */
function withWrongAppliedIndex(machine: Machine, by: number): Machine {
  const start = machine.applied;
  const mutated = patch(machine, {});
  return Object.defineProperty(mutated, 'applied', {
    get: () => (start === 0 || machine.applied !== start ? machine.applied : start + by),
  });
}
