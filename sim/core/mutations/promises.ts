import type { Executed } from '../../../src/replication/replica/machine.ts';
import type { CommandOutcome } from '../../../src/replication/replica/outcome.ts';
import type { Replica } from '../../../src/replication/replica/replica.ts';
import type { Mutation } from '../mutations.ts';

/** Bugs that give clients a wrong response. */
export const promiseMutations: readonly Mutation[] = [
  {
    name: 'answer-before-commit',
    what: 'a write is acknowledged when it is appended, before it is committed',
    seeds: 40,
    replica: (replica) => {
      const propose = replica.propose.bind(replica);
      replica.propose = (pending) => {
        const { run, done } = pending;
        if (run === null) {
          propose(pending);
          return;
        }
        const answerAtOnce = (): Executed => {
          const executed = run();
          const index = replica.raft.last + 1;
          if (executed.kind === 'done') done({ kind: 'applied', index, result: executed.result });
          return executed;
        };
        propose({ ...pending, run: answerAtOnce, done: () => {} });
      };
    },
  },
  {
    name: 'answer-from-dropped',
    what: 'a write whose entry was overwritten is reported as successful',
    seeds: 100,
    replica: (replica) => {
      const propose = replica.propose.bind(replica);
      replica.propose = (pending) => {
        const { run, done } = pending;
        let executed: Executed | null = null;
        propose({
          ...pending,
          run: run === null ? null : () => (executed = run()),
          done: (outcome) => {
            if (outcome.kind !== 'superseded' || executed?.kind !== 'done') done(outcome);
            else done({ kind: 'applied', index: replica.applied, result: executed.result });
          },
        });
      };
    },
  },
  {
    name: 'unknown-is-failed',
    what: 'a write of unknown outcome is reported as failed',
    seeds: 100,
    replica: (replica) => {
      patchOutcome(replica, (outcome) =>
        outcome.kind === 'unknown' ? { kind: 'superseded' } : outcome,
      );
    },
  },
  {
    name: 'retry-unknown',
    what: 'a write of unknown outcome is tried again',
    seeds: 100,
    replica: (replica) => {
      const propose = replica.propose.bind(replica);
      replica.propose = (pending) => {
        propose({
          ...pending,
          done: (outcome) => {
            if (outcome.kind !== 'unknown') pending.done(outcome);
            else propose({ ...pending, deadline: pending.deadline + 1e5 });
          },
        });
      };
    },
  },
  {
    name: 'propose-twice',
    what: 'some writes are appended to the log twice',
    seeds: 10,
    replica: (replica) => {
      const propose = replica.propose.bind(replica);
      let count = 0;
      replica.propose = (pending) => {
        propose(pending);
        if (++count % 5 === 0) propose({ ...pending, done: () => {} });
      };
    },
  },
  {
    name: 'read-here-and-now',
    what: 'a linearizable read is served from local state without confirmation',
    seeds: 10,
    replica: (replica) => {
      replica.read = (_deadline, done) => {
        done({ kind: 'ready', index: replica.applied });
        return () => {};
      };
    },
  },
  {
    name: 'read-before-applied',
    what: 'a linearizable read does not wait until its index is applied',
    seeds: 60,
    setup: { machineMs: 5 },
    replica: (replica) => {
      const take = replica.raft.takeEffects.bind(replica.raft);
      replica.raft.takeEffects = () => {
        const effects = take();
        if (effects === null) return null;
        return { ...effects, reads: effects.reads.map((read) => ({ ...read, index: 0 })) };
      };
    },
  },
  {
    name: 'result-of-another',
    what: 'a write gets the result of the previous write',
    seeds: 20,
    replica: (replica) => {
      let before: Uint8Array | null = null;
      patchOutcome(replica, (outcome) => {
        if (outcome.kind !== 'applied') return outcome;
        const result = before ?? outcome.result;
        before = outcome.result;
        return { ...outcome, result };
      });
    },
  },
];

function patchOutcome(replica: Replica, change: (outcome: CommandOutcome) => CommandOutcome): void {
  const propose = replica.propose.bind(replica);
  replica.propose = (pending) => {
    propose({
      ...pending,
      done: (outcome) => {
        pending.done(change(outcome));
      },
    });
  };
}
