import type { Message } from '../../../src/replication/raft/message.ts';
import type { Raft } from '../../../src/replication/raft/raft.ts';
import type { Mutation } from '../mutations.ts';
import { patchEffects } from './messages.ts';
import { deposedLeaders, leaderCrashes, QUICK } from './triggers.ts';

/** A scenario that cuts leaders off from the other nodes while many clients use a single key. */
const CUT_OFF = {
  setup: { nodes: 3, clients: 8, thinkMs: 20, keys: 1, longPercent: 0, executeMs: 0 },
  faults: deposedLeaders(),
} as const;

/** Deliberate bugs in how the Raft core handles its input. The simulator must detect each one. */
export const coreMutations: readonly Mutation[] = [
  {
    name: 'count-learner',
    what: 'an acknowledgement from a learner is counted as one from a voter',
    seeds: 100,
    setup: { nodes: 3, spares: 2 },
    core: (raft, { id }) => {
      patchInput(raft, (message, now) => {
        const { learners, voters } = raft.status().config;
        if (message.kind !== 'append-reply' || !learners.includes(message.from)) return message;
        const voter = voters.find((other) => other !== id) ?? message.from;
        raft.step({ ...message, from: voter }, now);
        return message;
      });
    },
  },
  {
    name: 'count-one-voter-for-all',
    what: 'an acknowledgement from one follower is attributed to another follower',
    seeds: 40,
    core: (raft, { id }) => {
      patchInput(raft, (message) => {
        const { voters } = raft.status().config;
        if (message.kind !== 'append-reply' || message.hint !== null) return message;
        const other = voters.find((voter) => voter !== id && voter !== message.from);
        return other === undefined ? message : { ...message, from: other };
      });
    },
  },
  {
    name: 'count-votes-for-all',
    what: 'each granted vote is also counted for a second voter',
    seeds: 60,
    setup: { nodes: 5, ...QUICK },
    faults: leaderCrashes(300),
    core: (raft, { id }) => {
      const step = raft.step.bind(raft);
      raft.step = (message, now) => {
        step(message, now);
        if (message.kind !== 'vote-reply' || !message.granted) return;
        const { voters } = raft.status().config;
        const other = voters.find((voter) => voter !== id && voter !== message.from);
        if (other !== undefined) step({ ...message, from: other }, now);
      };
    },
  },
  {
    name: 'ignore-higher-terms',
    what: 'a leader ignores higher terms',
    seeds: 300,
    core: (raft) => {
      patchInput(raft, (message) => {
        const { term, role } = raft.status();
        return role === 'leader' && message.term > term ? null : message;
      });
    },
  },
  {
    name: 'read-without-round',
    what: 'a leader answers reads from its commit index without a quorum check',
    seeds: 60,
    ...CUT_OFF,
    core: (raft) => {
      answerReads(
        raft,
        () => raft.status().commit,
        ({ role }) => role === 'leader',
      );
    },
  },
  {
    name: 'read-index-everywhere',
    what: 'any node answers reads from its own commit index',
    seeds: 20,
    core: (raft) => {
      answerReads(
        raft,
        () => raft.status().commit,
        () => true,
      );
    },
  },
  {
    name: 'read-index-stale',
    what: 'the index of a confirmed read is lower than the commit index',
    seeds: 60,
    core: (raft) => {
      patchEffects(raft, (effects) => ({
        ...effects,
        reads: effects.reads.map((read) => ({ ...read, index: Math.max(0, read.index - 3) })),
      }));
    },
  },
  {
    name: 'read-confirmed-by-old-answers',
    what: 'a response to a request sent before the read started confirms the read',
    seeds: 100,
    ...CUT_OFF,
    core: (raft) => {
      patchInput(raft, (message) =>
        message.kind === 'heartbeat-reply' || message.kind === 'append-reply'
          ? { ...message, readSequence: 1e9 }
          : message,
      );
    },
  },
  {
    name: 'apply-before-commit',
    what: 'uncommitted entries are applied',
    seeds: 20,
    core: (raft) => {
      patchEffects(raft, (effects) => {
        const { last } = raft.status();
        const apply = effects.apply === null ? null : { ...effects.apply, through: last };
        return { ...effects, apply };
      });
    },
  },
  {
    name: 'forget-snapshots',
    what: 'a follower that needs a snapshot is not sent one',
    seeds: 100,
    setup: { compactBytes: 400, trailingBytes: 0 },
    core: (raft) => {
      patchEffects(raft, (effects) => ({ ...effects, snapshots: [] }));
    },
  },
  {
    name: 'no-heartbeats',
    what: 'an idle leader sends no heartbeats',
    seeds: 20,
    core: (raft) => {
      patchEffects(raft, (effects) => ({
        ...effects,
        sendNow: effects.sendNow.filter(({ kind }) => kind !== 'heartbeat'),
      }));
    },
  },
  {
    name: 'lease-by-slow-clock',
    what: 'a leader measures its lease with a clock that runs at a third of the speed',
    seeds: 100,
    setup: { leases: true },
    core: (raft) => {
      const tick = raft.tick.bind(raft);
      const { start } = { start: { at: -1 } };
      raft.tick = (now) => {
        if (start.at < 0) start.at = now;
        tick(start.at + (now - start.at) / 3);
      };
    },
  },
  {
    name: 'lease-never-ends',
    what: 'a lease never expires while the node considers itself the leader',
    seeds: 100,
    setup: { leases: true, nodes: 3 },
    core: (raft) => {
      raft.leaseValid = () => raft.status().role === 'leader';
    },
  },
  {
    name: 'read-shares-older-answer',
    what: 'the confirmation of a read is reused for reads that started later (etcd #20418)',
    seeds: 100,
    setup: { nodes: 3, clients: 8, thinkMs: 20, keys: 1, machineMs: 5 },
    core: (raft) => {
      const ask = raft.readIndex.bind(raft);
      const asked: number[] = [];
      raft.readIndex = (context) => {
        asked.push(context);
        ask(context);
      };
      patchEffects(raft, (effects) => {
        const index = effects.reads[0]?.index;
        if (index === undefined) return effects;
        return { ...effects, reads: asked.splice(0).map((context) => ({ context, index })) };
      });
    },
  },
  {
    name: 'forget-held-messages',
    what: 'messages that wait for a sync are never sent',
    seeds: 5,
    core: (raft) => {
      patchEffects(raft, (effects) => ({ ...effects, sendAfter: [] }));
    },
  },
  {
    name: 'answer-lost-reads',
    what: 'a read that could not be confirmed is served anyway',
    seeds: 60,
    core: (raft) => {
      patchEffects(raft, (effects) => ({
        ...effects,
        failedReads: [],
        reads: [
          ...effects.reads,
          ...effects.failedReads.map((context) => ({ context, index: raft.status().commit })),
        ],
      }));
    },
  },
];

function patchInput(raft: Raft, change: (message: Message, now: number) => Message | null): void {
  const step = raft.step.bind(raft);
  raft.step = (message, now) => {
    const changed = change(message, now);
    if (changed !== null) step(changed, now);
  };
}

/** Confirms reads immediately, without a quorum, whenever `picks` returns true. */
function answerReads(
  raft: Raft,
  index: () => number,
  picks: (status: ReturnType<Raft['status']>) => boolean,
): void {
  const ask = raft.readIndex.bind(raft);
  const ready: { context: number; index: number }[] = [];
  raft.readIndex = (context) => {
    if (picks(raft.status())) ready.push({ context, index: index() });
    ask(context);
  };
  patchEffects(raft, (effects) => ({ ...effects, reads: [...ready.splice(0), ...effects.reads] }));
}
