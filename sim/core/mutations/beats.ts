/** Deliberate bugs in the heartbeats that travel together. */

import { type Beat, decodeBeat, encodeBeat } from '../../../src/replication/host/beats/wire.ts';
import type { NodeHost } from '../../../src/replication/host/node-host.ts';
import type { Raft } from '../../../src/replication/raft/raft.ts';
import type { Pulse, Quiet } from '../../../src/replication/raft/state.ts';
import { TOPIC } from '../../../src/replication/replica/topics.ts';
import { stateOf } from '../internals.ts';
import type { Mutation } from '../mutations.ts';
import type { Fault } from '../plan.ts';
import { lostConnections, QUICK } from './triggers.ts';

/** Three nodes whose groups are quiet most of the time. */
const IDLE = { ...QUICK, beats: 'all', nodes: 3, restFromMs: 1000, sleepAfterMs: 1e9 } as const;

/** Isolates the leader for as long as its connections stay open. */
const SILENCE: readonly Fault[] = [
  { kind: 'isolate', at: 3000, node: 'leader', way: 'both', forMs: 4900 },
];

/** The bugs. */
export const beatMutations: readonly Mutation[] = [
  {
    name: 'beats-outlive-leadership',
    what: 'a standing heartbeat is repeated after its leader has ended it',
    seeds: 30,
    setup: { ...IDLE, groups: 2 },
    // The leader of a quiet group steps down without a successor, and keeps its other group.
    faults: [
      { kind: 'transfer', at: 1500, to: 0 },
      { kind: 'isolate', at: 3000, node: 'leader', way: 'send-only', forMs: 2000 },
    ],
    host: (host) =>
      changeBeats(host, (beat) => ({
        ...beat,
        items: beat.items.filter(({ kind }) => kind === 'standing'),
      })),
  },
  {
    name: 'beats-leader-never-doubts',
    what: 'a quiet leader does not notice that its beats get no replies',
    seeds: 30,
    setup: IDLE,
    faults: SILENCE,
    core: (raft) =>
      onQuiet(raft, (quiet) => {
        if (quiet.kind === 'leader') for (const pulse of quiet.pulses.values()) keepFresh(pulse);
      }),
  },
  {
    name: 'beats-contact-at-wake',
    what: 'a follower takes the end of its quiet for a contact with the leader',
    seeds: 30,
    setup: IDLE,
    faults: SILENCE,
    core: (raft) => {
      const end = raft.endQuiet.bind(raft);
      raft.endQuiet = (times) => {
        end(times);
        stateOf(raft).contact.heardMs = times.now;
      };
    },
  },
  {
    name: 'beats-forget-lease',
    what: 'a quiet follower extends the lease of its leader, and then votes as if it had not',
    seeds: 30,
    setup: { ...IDLE, leases: true },
    faults: lostConnections(),
    core: (raft) => {
      const begin = raft.beginQuiet.bind(raft);
      raft.beginQuiet = (quiet) =>
        begin(quiet.kind === 'leader' ? quiet : { ...quiet, pulse: { ...quiet.pulse } });
    },
  },
];

function changeBeats(host: NodeHost, change: (beat: Beat) => Beat): void {
  const onPacket = host.onPacket.bind(host);
  host.onPacket = (from, packet) => {
    const isBeat = packet.kind === 'note' && packet.topic === TOPIC.beat;
    const beat = isBeat ? decodeBeat(packet.body) : null;
    onPacket(
      from,
      isBeat && beat !== null ? { ...packet, body: encodeBeat(change(beat)) } : packet,
    );
  };
}

function onQuiet(raft: Raft, act: (quiet: Quiet) => void): void {
  const begin = raft.beginQuiet.bind(raft);
  raft.beginQuiet = (quiet) => {
    begin(quiet);
    act(quiet);
  };
}

function keepFresh(pulse: Pulse): void {
  Object.defineProperty(pulse, 'heardMs', { get: () => Infinity, set: () => {} });
}
