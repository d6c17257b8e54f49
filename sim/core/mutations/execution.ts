import type { Replica } from '../../../src/replication/replica/replica.ts';
import { executionOf } from '../internals.ts';
import type { Mutation } from '../mutations.ts';
import { leaderCrashes, QUICK } from './triggers.ts';

/** Frequent leader changes while writes are in progress. */
const LEADER_CHURN = {
  setup: { nodes: 5, clients: 5, thinkMs: 50, keys: 1, ...QUICK },
  faults: leaderCrashes(300),
} as const;

/** Bugs in which a leader executes commands or serves reads when it must not. */
export const executionMutations: readonly Mutation[] = [
  {
    name: 'execute-before-own-entry',
    what: 'a new leader runs commands before the first entry of its term is applied',
    seeds: 40,
    ...LEADER_CHURN,
    replica: beginAtOnce,
  },
  {
    name: 'execute-before-own-entry-blind',
    what: 'a new leader executes too early, and the base state of entries is not checked',
    seeds: 200,
    ...LEADER_CHURN,
    breaks: 'an entry for another state is skipped',
    skipped: ['I5', 'I18'],
    replica: beginAtOnce,
  },
  {
    name: 'read-before-own-entry',
    what: 'a new leader answers weak reads before the first entry of its term is applied',
    seeds: 100,
    ...LEADER_CHURN,
    replica: (replica) => {
      Object.defineProperty(replica, 'isReady', { get: () => replica.isLeader });
    },
  },
  {
    name: 'freshness-never-strict',
    what: 'a node ignores the limit that a client set on the age of the data',
    seeds: 20,
    setup: { nodes: 3, clients: 8, thinkMs: 20 },
    // Node 2 keeps receiving heartbeats, but all messages reach it late.
    faults: [0, 1].map((from) => ({
      kind: 'slow-link',
      at: 1000,
      forMs: 6000,
      from,
      to: 2,
      extraMs: 400,
    })),
    client: (port) => {
      const ask = port.ask.bind(port);
      port.ask = (request, done) => {
        ask({ ...request, isFreshnessStrict: false }, done);
      };
    },
  },
  {
    name: 'witness-leads',
    what: 'a witness, which has no data, acts as a normal leader',
    seeds: 5,
    setup: { nodes: 3, groups: 2, witness: true },
    second: (replica) => {
      Object.defineProperty(replica, 'isWitness', { value: false });
    },
  },
];

function beginAtOnce(replica: Replica): void {
  const execution = executionOf(replica);
  const drain = replica.drain.bind(replica);
  replica.drain = () => {
    // `begin` sets `isReady` and schedules another call of `drain`. Without the check of `isReady`,
    // `begin` and `drain` would trigger each other forever.
    if (replica.isLeader && !replica.isReady) execution.begin();
    drain();
  };
}
