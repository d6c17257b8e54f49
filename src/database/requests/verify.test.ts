import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteWriter, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import type { RpcOutcome } from '../../replication/peer/rpc.ts';
import { PLAIN_ROLE } from '../../replication/raft/config.ts';
import type { Replica } from '../../replication/replica/replica.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { Verification, type Verified } from './verify.ts';

const NOT_SENT: RpcOutcome = { kind: 'not-sent', reason: 'n2 is not connected' };
const LOST: RpcOutcome = { kind: 'lost', reason: 'The connection to n2 ended' };
const ANSWERED: RpcOutcome = { kind: 'answered', error: null, body: encodeText('ab') };

/** A scenario in which node n1 checks that its database is identical to that of node n2. */
interface Scenario {
  /** The responses of n2, in order. The last one repeats. */
  readonly answers: readonly RpcOutcome[];
  readonly full?: boolean;
  /** Whether the database of n1 is damaged. */
  readonly damaged?: boolean;
}

/**
 * Makes node n1 compare its database with that of n2. Returns each node's database hash or error,
 * the elapsed time, and the type of each request that n1 sent (`topics`).
 */
function verify({ answers, full = false, damaged = false }: Scenario): {
  readonly nodes: readonly (readonly [id: string, hash: string | null, error: string | null])[];
  readonly atMs: number;
  readonly topics: readonly number[];
} {
  const clock = new ManualClock();
  const topics: number[] = [];
  const left = [...answers];
  const verification = new Verification({
    self: () => 'n1',
    replica: {
      damaged,
      isLeader: false,
      leadership: { leader: 'n2' },
      read: (_deadline: number, done: (outcome: object) => void) => {
        done({ kind: 'ready', index: 9 });
      },
      whenApplied: (_index: number, done: () => void) => {
        done();
      },
    } as unknown as Replica,
    machine: {
      digestAt: () => 'ab',
      holdNext: () => {},
      contentHash: (_index, settle) => {
        settle.resolve('content');
      },
    },
    rpc: {
      ask: ({ topic }, done) => {
        topics.push(topic);
        const answer = left.length > 1 ? left.shift() : left[0];
        clock.defer(() => {
          done(answer ?? NOT_SENT);
        });
        return () => {};
      },
      handle: () => {},
    },
    clock,
  });
  const members = ['n1', 'n2'].map((id) => ({
    id,
    incarnation: id,
    peerAddress: `${id}:2`,
    clientAddress: `${id}:1`,
    ...PLAIN_ROLE,
  }));
  const ended: Verified[] = [];
  verification.verify(
    members,
    { timeoutMs: 20_000, full },
    {
      resolve: (said) => {
        ended.push(said);
      },
      reject: (error) => {
        throw error;
      },
    },
  );
  while (ended.length === 0 && clock.now() < 30_000) clock.advance(10);
  const nodes = ended[0]?.nodes.map(({ id, hash, error }) => [id, hash, error] as const);
  return { nodes: nodes ?? [], atMs: clock.now(), topics };
}

test('verify() retries a node that is briefly disconnected', () => {
  const { nodes, atMs } = verify({ answers: [NOT_SENT, LOST, NOT_SENT, ANSWERED] });
  assert.deepEqual(nodes, [
    ['n1', 'ab', null],
    ['n2', 'ab', null],
  ]);
  assert(atMs < 500, `${atMs}`);
});

test('verify() soon gives up on an unreachable node', () => {
  const { nodes, atMs } = verify({ answers: [NOT_SENT] });
  assert.deepEqual(nodes, [
    ['n1', 'ab', null],
    ['n2', null, 'n2 is not connected'],
  ]);
  assert(atMs < 2500, `${atMs}`);
});

test('verify() asks the leader to pin the state before the nodes hash it', () => {
  const held: RpcOutcome = {
    kind: 'answered',
    error: null,
    body: new ByteWriter(8).u53(12).copy(),
  };
  const told: RpcOutcome = { kind: 'answered', error: null, body: encodeText('content') };
  const { nodes, topics } = verify({ answers: [held, told], full: true });
  assert.deepEqual(topics, [TOPIC.hold, TOPIC.digest]);
  assert.deepEqual(nodes, [
    ['n1', 'content', null],
    ['n2', 'content', null],
  ]);
});

test('verify() reports an error and no hash for a damaged database', () => {
  const refused: RpcOutcome = { kind: 'answered', error: 'it is damaged, too', body: NO_BYTES };
  const { nodes } = verify({ answers: [refused], damaged: true });
  assert.deepEqual(
    nodes.map(([id, hash]) => [id, hash]),
    [
      ['n1', null],
      ['n2', null],
    ],
  );
  assert.match(nodes[0]?.[2] ?? '', /the database is damaged/);
});
