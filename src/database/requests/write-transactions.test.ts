import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { Message } from '../../replication/raft/message.ts';
import { TestGroup, type TestNode } from '../../replication/replica/group.suite.ts';
import { keyWasUsed } from '../state/kept-replies.ts';
import { NODE } from './parts.suite.ts';
import { type OutgoingWrite, WriteService } from './write.ts';

const WORK = { statements: [], transaction: false, rows: false, format: 1 };
const USED = { client: 'used', number: 0, received: 0, since: 0, digest: '' };

/**
 * Sends a write and returns a list. When the write completes, its transaction token or its error
 * code is added to that list.
 */
type Send = (more: Partial<OutgoingWrite>) => string[];

/**
 * Sets up a leader on which every write leaves a transaction open. A write with an idempotency key
 * is treated as a duplicate, and gets `known` as its result.
 */
function setUpLeader(known: Uint8Array | QuorliteError = NO_BYTES): {
  readonly group: TestGroup;
  readonly leader: TestNode;
  readonly send: Send;
} {
  const group = new TestGroup(['a', 'b', 'c']);
  const leader = group.lead('a');
  const writes = new WriteService({
    ...NODE,
    limits: { idleMs: 60_000, totalMs: 60_000 },
    replica: leader.replica,
    rpc: { ask: () => assert.fail('the leader must not forward'), handle: () => {} },
    clock: group.clock,
    machine: {
      execute: (work, _deadline, { key }) => {
        if (key !== null && leader.replica.isBusy) return { kind: 'refused', error: keyWasUsed() };
        if (key !== null && known instanceof QuorliteError)
          return { kind: 'refused', error: known };
        if (key !== null) return { kind: 'done', result: known as Uint8Array };
        // Simulate a slow write. `countSlowly` leaves the transaction open if it gets no arguments,
        // and ends it otherwise. In these tests, `work.statements` is empty except when the leader
        // issues a ROLLBACK.
        return leader.machine.countSlowly(...work.statements.map(() => 'ended'))();
      },
    },
  });
  const send = (more: Partial<OutgoingWrite>): string[] => {
    const outcomes: string[] = [];
    const deadline = group.clock.now() + 500;
    const times = { deadline, leaderDeadline: deadline, forward: true };
    writes.write(
      { ...times, work: WORK, transaction: null, mayStayOpen: true, key: null, ...more },
      {
        resolve: ({ transaction }) => outcomes.push(transaction ?? 'none'),
        reject: ({ code }) => outcomes.push(code),
      },
    );
    return outcomes;
  };
  return { group, leader, send };
}

function begin(group: TestGroup, leader: TestNode, send: Send): string[] {
  const outcomes = send({});
  group.clock.settle();
  leader.machine.finishLong();
  group.clock.settle();
  return outcomes;
}

/** Whether another client can write after the open transaction is rolled back. */
function othersWrite(group: TestGroup, leader: TestNode): boolean {
  const others = leader.count('x');
  group.clock.advance(100);
  leader.machine.finishLong();
  group.clock.advance(100);
  return others[0] === 'applied 1';
}

test('a transaction is rolled back if its first request times out', () => {
  const { group, leader, send } = setUpLeader();
  group.loses = ({ kind, to }: Message): boolean => kind === 'append-reply' && to === 'a';
  leader.count('y');
  const begun = begin(group, leader, send);
  group.clock.advance(2000);
  assert.deepEqual(begun, ['unknown-outcome']);
  group.loses = () => false;
  assert(othersWrite(group, leader));
});

for (const [how, reply, outcome] of [
  [
    'was used by a different request',
    new QuorliteError('invalid-request', 'used'),
    'invalid-request',
  ],
  ['already has a stored reply', encodeText('reply'), 'none'],
] as const) {
  test(`a request whose idempotency key ${how} ends its transaction`, () => {
    const { group, leader, send } = setUpLeader(reply);
    const [transaction = null] = begin(group, leader, send);
    const outcomes = send({ transaction, key: USED });
    group.clock.settle();
    assert(othersWrite(group, leader));
    assert.deepEqual(outcomes, [outcome]);
  });
}
