import type { ConfigProposal, Raft } from '../../../src/replication/raft/raft.ts';
import type { State } from '../../../src/replication/raft/state.ts';
import { leaderOf, withProperty, stateOf } from '../internals.ts';
import type { Mutation } from '../mutations.ts';
import type { Fault } from '../plan.ts';
import { bridges, leaderCrashes, lostConnections, QUICK, reconfigurations } from './triggers.ts';

const LEASES = {
  leases: true,
  nodes: 3,
  electionTimeoutMs: 1000,
  heartbeatIntervalMs: 100,
} as const;

/** Bugs that omit a rule of the Raft protocol. */
export const ruleMutations: readonly Mutation[] = [
  {
    name: 'no-check-quorum',
    what: 'a leader without a quorum does not step down (thesis 6.2)',
    seeds: 40,
    core: (raft) => {
      const state = stateOf(raft);
      const tick = raft.tick.bind(raft);
      raft.tick = (now) => {
        const leader = leaderOf(state);
        if (leader !== null) leader.quorumDueMs = now + 1e9;
        tick(now);
      };
    },
  },
  {
    name: 'config-before-own-commit',
    what: 'a new leader changes membership before committing in its term (raft-dev 2015)',
    seeds: 100,
    setup: { nodes: 4, spares: 2, ...QUICK },
    faults: [...leaderCrashes(700), ...reconfigurations()],
    core: (raft) => {
      patchConfigChange(raft, (state, act) => {
        const firstOwn = leaderOf(state)?.firstOwn ?? 0;
        if (state.commit >= firstOwn) return act();
        return withProperty(state, 'commit', { value: firstOwn, act });
      });
    },
  },
  {
    name: 'config-while-pending',
    what: 'a leader changes the configuration while the previous change is not committed',
    seeds: 100,
    setup: { spares: 2 },
    core: (raft) => {
      patchConfigChange(raft, (state, act) =>
        withProperty(state, 'configPending', { value: false, act }),
      );
    },
  },
  {
    name: 'joint-needs-new-half-only',
    what: 'in a joint configuration only the new voters are counted',
    seeds: 100,
    setup: { nodes: 5, spares: 2 },
    core: (raft) => {
      const state = stateOf(raft);
      const step = raft.step.bind(raft);
      raft.step = (message, now) => {
        const { config } = state;
        const act = (): void => {
          step(message, now);
        };
        const counts = message.kind === 'append-reply' || message.kind === 'vote-reply';
        if (!counts || config.votersOutgoing.length === 0) act();
        else withProperty(state, 'config', { value: { ...config, votersOutgoing: [] }, act });
      };
    },
  },
  {
    name: 'read-before-own-commit',
    what: 'a new leader confirms reads before an entry of its term is committed (thesis 6.4)',
    seeds: 100,
    setup: { clients: 8, thinkMs: 20, keys: 1, syncMs: 5, leases: false },
    core: (raft) => {
      const state = stateOf(raft);
      const take = raft.takeEffects.bind(raft);
      raft.takeEffects = () => {
        const leader = leaderOf(state);
        return leader === null ? take() : withProperty(leader, 'firstOwn', { value: 0, act: take });
      };
    },
  },
  {
    name: 'commit-older-terms',
    what: 'an entry of an earlier term is committed by counting replicas (Raft figure 8)',
    // About one seed in thirteen detects this bug.
    seeds: 120,
    setup: { nodes: 5, clients: 5, thinkMs: 50, ...QUICK },
    faults: leaderCrashes(1400),
    core: (raft) => {
      const state = stateOf(raft);
      const step = raft.step.bind(raft);
      const take = raft.takeEffects.bind(raft);
      // Send one entry per message. An entry of an earlier term can then reach a majority before
      // any entry of the current term does.
      raft.takeEffects = () =>
        withProperty(state.settings, 'appendBytesMax', { value: 1, act: take });
      raft.step = (message, now) => {
        const leader = leaderOf(state);
        const act = (): void => {
          step(message, now);
        };
        if (leader === null) act();
        else withProperty(leader, 'firstOwn', { value: 0, act });
      };
    },
  },
  {
    name: 'truncate-always',
    what: 'every append truncates the log after its previous entry (openraft)',
    seeds: 100,
    setup: { nodes: 3, clients: 5, thinkMs: 50 },
    core: (raft) => {
      const state = stateOf(raft);
      const step = raft.step.bind(raft);
      raft.step = (message, now) => {
        if (message.kind === 'append' && message.term === state.term) {
          const { previous, entries } = message;
          const from = Math.max(previous.index + 1, state.commit + 1);
          const reaches = previous.index + entries.length >= from;
          if (reaches && from <= state.log.last && state.log.matches(previous)) {
            state.log.truncate(from);
            state.configs.truncated(from);
          }
        }
        step(message, now);
      };
    },
  },
  {
    name: 'vote-while-leader-heard',
    what: 'a follower votes for a candidate while the leader may still hold a lease',
    seeds: 60,
    setup: { leases: true, nodes: 3 },
    faults: bridges(),
    core: (raft) => {
      const state = stateOf(raft);
      const step = raft.step.bind(raft);
      raft.step = (message, now) => {
        if (message.kind === 'pre-vote' || message.kind === 'vote') forgetLeader(state);
        step(message, now);
      };
    },
  },
  {
    name: 'shortcut-with-leases',
    what: 'followers ignore the lease when their connection to the leader closes',
    seeds: 60,
    setup: LEASES,
    faults: lostConnections(),
    core: (raft) => {
      const state = stateOf(raft);
      const closed = raft.connectionClosed.bind(raft);
      raft.connectionClosed = (peer) => {
        const follows = state.role.kind === 'follower' && state.leader === peer;
        if (follows) forgetLeader(state);
        const act = (): void => {
          closed(peer);
        };
        withProperty(state.settings, 'fastFailover', { value: true, act });
      };
    },
  },
  {
    name: 'restart-forgets-lease',
    what: 'a restarted follower votes without waiting for the leader lease to expire',
    seeds: 60,
    // Avoid writes, or the isolated node's log would be too short to win an election.
    setup: { ...LEASES, clients: 1, thinkMs: 5000 },
    // Node 2 is cut off from the leader, node 0, and keeps asking node 1 for its vote. Later, node
    // 1 is cut off from the leader too, and restarts immediately.
    faults: [2000, 6000].flatMap((at): Fault[] => [
      { kind: 'transfer', at, to: 0 },
      {
        kind: 'partition',
        at: at + 300,
        style: 'random',
        forMs: 3000,
        cuts: [
          [0, 2],
          [2, 0],
        ],
      },
      { kind: 'isolate', at: at + 2400, node: 0, way: 'both', forMs: 1300 },
      { kind: 'crash', at: at + 2402, node: 1, how: 'process', downMs: 5, midSync: false },
    ]),
    core: (raft) => {
      forgetLeader(stateOf(raft));
    },
  },
  {
    name: 'lease-through-transfer',
    what: 'a leader uses its lease during and after a leadership transfer (etcd-io/raft #99)',
    seeds: 60,
    setup: { ...LEASES, syncMs: 5 },
    // The leader starts a transfer, and then receives no messages about the election.
    faults: [2000, 4000, 6000, 8000].flatMap((at): Fault[] => [
      { kind: 'transfer', at, to: null },
      { kind: 'isolate', at: at + 2 + at / 1000, node: 'leader', way: 'send-only', forMs: 700 },
    ]),
    core: (raft) => {
      const state = stateOf(raft);
      const valid = raft.leaseValid.bind(raft);
      raft.leaseValid = (now) => {
        const leader = leaderOf(state);
        if (leader === null) return valid(now);
        return withProperty(leader, 'timeoutNowSent', {
          value: false,
          act: () => withProperty(leader, 'transfer', { value: null, act: () => valid(now) }),
        });
      };
    },
  },
];

function patchConfigChange(
  raft: Raft,
  wrap: (state: State, act: () => ConfigProposal) => ConfigProposal,
): void {
  const state = stateOf(raft);
  const change = raft.changeConfig.bind(raft);
  raft.changeConfig = (request) => wrap(state, () => change(request));
}

function forgetLeader({ contact }: State): void {
  contact.heardMs = Number.NEGATIVE_INFINITY;
}
