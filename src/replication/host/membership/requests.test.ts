import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NodeId } from '../../../base/pure/ids.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import type { CallHandler, Calls } from '../../peer/calls.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import { Measures } from '../../replica/measures.ts';
import type { Replica } from '../../replica/replica.ts';
import type { MembershipOutcome } from './change-outcome.ts';
import type { Membership } from './membership.ts';
import { PLAIN_PARTICIPATION } from './participation.ts';
import { ClusterRequests } from './requests.ts';

/** Two nodes: `a` considers `b` the leader, and `b` considers `leaderOfB` the leader. */
function pair(leaderOfB: NodeId) {
  const clock = new ManualClock();
  const handlers = new Map<string, CallHandler>();
  const seen = { calls: 0, deadlines: [] as number[] };
  const start = (id: NodeId, leader: NodeId): ClusterRequests => {
    const calls: Pick<Calls, 'handle' | 'call'> = {
      handle: (_group, topic, handler) => void handlers.set(`${id} ${topic}`, handler),
      call: (to, { topic, body }, done) => {
        assert(++seen.calls < 5, 'the request is forwarded in a loop');
        handlers.get(`${to} ${topic}`)?.(id, body, (error, answer) => {
          if (error === null) done({ ok: true, body: answer });
          else done({ ok: false, code: 'refused', message: error });
        });
        return () => {};
      },
    };
    const membership = {
      config: { ...EMPTY_CONFIG, departed: [{ id: 'c' }] },
      remove: (_id: NodeId, deadline: number, done: (outcome: MembershipOutcome) => void) => {
        seen.deadlines.push(deadline);
        done(null);
      },
    };
    const inside = {
      group: 1,
      cluster: '',
      replica: { isLeader: leader === id, leadership: { leader } } as unknown as Replica,
      membership: membership as unknown as Membership,
    };
    const port = {
      inside: () => inside,
      refusal: () => null,
      mayJoin: PLAIN_PARTICIPATION.mayJoin,
      leaving: () => [],
      isNeeded: () => false,
      schedule: () => {},
    };
    return new ClusterRequests({
      group: 1,
      calls: calls as Calls,
      clock,
      port,
      measures: new Measures(),
    });
  };
  start('b', leaderOfB);
  return { requests: start('a', 'b'), seen };
}

test("remove() passes the client's timeout on, less the time for the answer", () => {
  const { requests, seen } = pair('b');
  const told: (string | null)[] = [];
  requests.remove('c', 1000, (error) => told.push(error));
  assert.deepEqual([told, seen.deadlines], [[null], [900]]);
});

test('a request is forwarded only once, even if two nodes consider each other the leader', () => {
  const { requests, seen } = pair('a');
  const told: (string | null)[] = [];
  requests.remove('c', 10_000, (error) => told.push(error));
  assert.deepEqual([told, seen.calls], [['not-leader: This node is not the leader'], 1]);
});
