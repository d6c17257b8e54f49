import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../../base/pure/bytes.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Sfc32 } from '../../../base/pure/prng.ts';
import type { CallHandler, Calls } from '../../peer/calls.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { ConfigChange } from '../../raft/config.ts';
import type { Message } from '../../raft/message.ts';
import { Raft } from '../../raft/raft.ts';
import { memberOf } from '../../raft/testing/cluster.suite.ts';
import { Measures } from '../../replica/measures.ts';
import type { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import { Absence } from './absence.ts';
import type { MembershipOutcome } from './change-outcome.ts';
import { encodeJoin } from './join.ts';
import { Membership } from './membership.ts';
import { PLAIN_PARTICIPATION } from './participation.ts';
import { ClusterRequests } from './requests.ts';

type ChangeDone = Parameters<Replica['changeConfig']>[2];

const ECHO = { readSequence: 0, sentAtMs: 0, recovering: false, fit: true } as const;

/** Sets up the leader `a`. Follower `b` responds when `agree()` is called, and `c` never does. */
function leading({ connected = 'b', cluster = undefined as Replica | undefined } = {}) {
  const voters = ['a', 'b', 'c'];
  const raft = new Raft(
    { id: 'a', group: 1 },
    {
      hardState: { term: 1, vote: null },
      mark: {
        index: 1,
        term: 1,
        config: { ...EMPTY_CONFIG, voters, members: voters.map((id) => memberOf(id, id)) },
      },
      entries: [],
      commit: 1,
      applied: 1,
      recovering: false,
    },
    new Sfc32(1, 2),
    0,
  );
  const settle = (): void => {
    for (let all = raft.takeEffects(); all !== null; all = raft.takeEffects()) {
      if (all.write !== null) raft.ioDone(all.write.ticket);
    }
  };
  const hear = (message: Message): void => {
    raft.step(message, 10_001);
    settle();
  };
  const from = { from: 'b', to: 'a', term: 2 } as const;
  const changes: (() => void)[] = [];
  const agree = (): void => {
    hear({ kind: 'append-reply', ...from, index: raft.last, hint: null, ...ECHO });
    for (const end of changes.splice(0)) end();
  };
  for (const now of [10_000, 10_001]) raft.tick(now);
  hear({ kind: 'pre-vote-reply', ...from, granted: true });
  hear({ kind: 'vote-reply', ...from, granted: true });
  agree();
  const replica = {
    raft,
    leadership: {},
    get isLeader() {
      return raft.role === 'leader';
    },
    changeConfig: (change: ConfigChange, _deadline: number, done: ChangeDone) => {
      const result = raft.changeConfig(change);
      settle();
      if (result.ok) {
        membership.onChange();
        changes.push(() => done({ kind: 'applied', index: result.first, result: NO_BYTES }, ''));
      } else done({ kind: 'refused', reason: result.reason, leader: 'a' }, result.detail);
    },
  } as unknown as Replica;
  const clock = new ManualClock();
  const absence = new Absence(clock, (id) => connected.includes(id));
  const needed = new Set<string>();
  const membership = new Membership({
    replica,
    clock,
    logger: silentLogger,
    electionTimeoutMs: 1000,
    absence,
    isNeeded: (id) => needed.has(id),
    catchUp: (done) => done(true),
    votersMax: () => Infinity,
    clusterReplica: () => cluster ?? replica,
  });
  return { clock, agree, hear, replica, needed, membership };
}

test('Membership.join() reports success only once the configuration is committed', () => {
  const { clock, agree, membership } = leading();
  const told: MembershipOutcome[] = [];
  membership.join(memberOf('d', 'd'), 500, () => {});
  membership.join(memberOf('d', 'd'), 500, (outcome) => told.push(outcome));
  clock.advance(100);
  assert.deepEqual(told, [], 'no response before the change is committed');
  agree();
  clock.advance(100);
  assert.deepEqual(told, [null]);
});

test('Membership.join() reports an unknown outcome if the commit times out', () => {
  const { clock, membership } = leading();
  const told: MembershipOutcome[] = [];
  membership.join(memberOf('d', 'd'), 500, () => {});
  membership.join(memberOf('d', 'd'), 500, (outcome) => told.push(outcome));
  clock.advance(600);
  assert.match(told.join(), /^unknown-outcome: /);
});

test('Membership.join() fails on a node that lost leadership', () => {
  const { clock, hear, membership } = leading();
  const told: MembershipOutcome[] = [];
  membership.join(memberOf('d', 'd'), 500, () => {});
  membership.join(memberOf('d', 'd'), 500, (outcome) => told.push(outcome));
  const echo = { readSequence: 0, sentAtMs: 0 };
  hear({ kind: 'heartbeat', from: 'c', to: 'a', term: 3, commit: 0, ...echo });
  clock.advance(100);
  assert.match(told.join(), /^not-leader: /);
});

test('Membership.remove() waits until no database needs the member, or reports a timeout', () => {
  const { clock, agree, needed, membership } = leading();
  const told: MembershipOutcome[] = [];
  const remove = (): void => {
    membership.remove('c', clock.now() + 5000, (outcome) => told.push(outcome));
  };
  needed.add('c');
  remove();
  agree();
  clock.advance(5100);
  assert.match(told.join(), /^timeout: Node c is not removed yet/);
  assert.equal(membership.config.members.length, 3);
  membership.onHello(memberOf('c', 'c'));
  assert.equal(
    membership.config.members[2]?.role,
    'leaving',
    'a handshake does not reset the role',
  );
  remove();
  needed.clear();
  clock.advance(1100);
  assert.equal(membership.config.members.length, 2);
  assert.equal(told.length, 1, 'no response before the change is committed');
  agree();
  clock.advance(100);
  assert.equal(told[1], null);
});

test('Membership.remove() refuses to remove the last node that can vote', () => {
  const { agree, membership } = leading();
  const told: MembershipOutcome[] = [];
  for (const id of ['c', 'b', 'a']) {
    membership.remove(id, 5000, (outcome) => told.push(outcome));
    agree();
  }
  assert.match(told.join(), /^membership: Cannot remove a: no other node would be left to vote$/);
});

test('Membership.isMember() counts only committed members', () => {
  const { agree, membership } = leading();
  membership.join(memberOf('d', 'd'), 500, () => {});
  assert.deepEqual(
    ['a', 'd'].map((id) => membership.isMember(memberOf(id, id))),
    [true, false],
  );
  agree();
  assert.equal(membership.isMember(memberOf('d', 'd')), true);
});

test('a node can rejoin with a new data directory only after its removal has completed', () => {
  const { clock, agree, membership, replica } = leading();
  const handlers = new Map<number, CallHandler>();
  const handle = (group: number, topic: number, one: CallHandler): void => {
    assert.equal(group, 1);
    handlers.set(topic, one);
  };
  const calls = { handle };
  const requests = new ClusterRequests({
    group: 1,
    calls: calls as unknown as Calls,
    clock,
    measures: new Measures(),
    port: {
      inside: () => ({ group: 1, cluster: '', replica, membership }),
      refusal: () => null,
      mayJoin: PLAIN_PARTICIPATION.mayJoin,
      schedule: () => {},
    },
  });
  requests.remove('c', 10_000, () => {});
  const anew = { ...memberOf('c', 'c'), incarnation: 'anew' };
  const told: (string | null)[] = [];
  const join = (): void => {
    handlers.get(TOPIC.join)?.('c', encodeJoin(anew, null), (error) => told.push(error));
  };
  agree();
  join();
  assert.match(told.join(), /id c belongs to a member that joined with another data directory/);
  clock.advance(1100);
  agree();
  join();
  const { learners, members } = membership.config;
  assert.deepEqual(learners, ['c']);
  assert.deepEqual(members.at(-1), anew);
});

test('a removal waits ten seconds for a successor that never catches up', () => {
  const members = ['a', 'b', 'd'].map((id) => memberOf(id, id));
  const read = (_: number, done: (outcome: unknown) => void): void => done({ kind: 'ready' });
  const cluster = { read, raft: { settledConfig: { members } } } as unknown as Replica;
  const { clock, agree, membership } = leading({ connected: 'bcd', cluster });
  membership.follow(members, null);
  clock.advance(100);
  agree();
  clock.advance(9800);
  assert.deepEqual(membership.config.learners, ['d']);
  assert.deepEqual(membership.config.voters, ['a', 'b', 'c']);
  clock.advance(200);
  assert.deepEqual(membership.config.voters, ['a', 'b']);
});
