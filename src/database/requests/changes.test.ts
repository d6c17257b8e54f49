import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NO_BYTES } from '../../base/pure/bytes.ts';
import type { Respond, RpcOutcome } from '../../replication/peer/rpc.ts';
import { packBody } from '../state/entry.ts';
import { Changes, type ChangesOptions } from './changes.ts';

test('read() limits a batch of changes by its decompressed size', async () => {
  const body = packBody(new Uint8Array(3_000_000));
  const all = [2, 3, 4].map((index) => ({ index, clockMs: 0, ...body }));
  const changes = new Changes({
    replica: { applied: 9 },
    isClosed: () => false,
    isRenamed: () => false,
    kept: { after: 0, read: (after: number) => ({ records: all.slice(after - 1), through: 9 }) },
    rpc: { handle: () => {} },
    clock: { now: () => 0 },
  } as unknown as ChangesOptions);
  const first = await changes.read({ after: 0, timeoutMs: 0 });
  assert.deepEqual([first.records.length, first.through], [2, 3]);
  const rest = await changes.read({ after: 3, timeoutMs: 0 });
  assert.deepEqual([rest.records.length, rest.through], [1, 9]);
});

test('read() says if a node that may have the changes did not answer', async () => {
  const read = (answer: RpcOutcome, role = 'voter') =>
    new Changes({
      replica: { leadership: {}, core: { config: { members: [{ id: 'b', role }] } } },
      isClosed: () => false,
      isRenamed: () => false,
      kept: { after: 5, read: () => null },
      self: () => 'a',
      rpc: {
        handle: () => {},
        ask: (_: unknown, done: (given: RpcOutcome) => void) => done(answer),
      },
      clock: { now: () => 0 },
    } as unknown as ChangesOptions).read({ after: 2, timeoutMs: 0 });
  const lost = { kind: 'lost', reason: '' } as const;
  await assert.rejects(read(lost), {
    code: 'not-kept',
    message: /b did not answer/,
    reason: 'unreachable',
  });
  await assert.rejects(read(lost, 'witness'), /not kept any more/);
  await assert.rejects(
    read({ kind: 'answered', error: 'not-kept: no', body: NO_BYTES }),
    /not kept any more/,
  );
});

test('read() waits for a new entry if the last applied entry is not in the history', async () => {
  const awaited: number[] = [];
  const changes = new Changes({
    replica: {
      applied: 9,
      whenApplied: (index: number) => {
        awaited.push(index);
        return () => {};
      },
    },
    isClosed: () => false,
    isRenamed: () => false,
    kept: { after: 0, read: () => ({ records: [], through: 8 }) },
    rpc: { handle: () => {} },
    clock: { now: () => 0, after: () => ({ cancel: () => {} }) },
  } as unknown as ChangesOptions);
  await changes.read({ after: 8, timeoutMs: 1000, caller: { onDisconnect: (left) => left() } });
  assert.deepEqual(awaited, [10]);
});

test('another node can ask for the changes after an entry that is not in the history', () => {
  const errors: (string | null)[] = [];
  const handle = (_: unknown, onAsked: (from: string, body: Uint8Array, to: Respond) => void) => {
    for (const index of [9, 10])
      onAsked('b', Uint8Array.of(index + 1), (error) => void errors.push(error));
  };
  void new Changes({
    replica: { applied: 9 },
    isClosed: () => false,
    isRenamed: () => false,
    kept: { after: 0, read: () => ({ records: [], through: 8 }) },
    rpc: { handle },
  } as unknown as ChangesOptions);
  assert.equal(errors[0], null);
  assert.match(errors[1] ?? '', /^not-kept/);
});

/**
 * Returns the `Changes` objects of two simulated nodes: one that stores data, and a witness, which
 * must fetch changes from the data node. By default, both have applied log entry 9.
 */
function withWitness(options: object): { readonly data: Changes; readonly witness: Changes } {
  let onAsked: (from: string, body: Uint8Array, to: Respond) => void;
  const common = {
    replica: {
      applied: 9,
      leadership: {},
      core: { config: { members: [{ id: 'b' }] } },
      read: (_: number, done: (outcome: object) => void) => done({ kind: 'ready' }),
    },
    isClosed: () => false,
    isRenamed: () => false,
    self: () => 'a',
    clock: { now: () => 0 },
    rpc: {
      handle: (_: unknown, handler: typeof onAsked) => (onAsked = handler),
      ask: (question: { body: Uint8Array }, done: (given: RpcOutcome) => void) =>
        onAsked('a', question.body, (error, body) => done({ kind: 'answered', error, body })),
    },
  };
  const witness = new Changes({ ...common, kept: null } as unknown as ChangesOptions);
  return { witness, data: new Changes({ ...common, ...options } as unknown as ChangesOptions) };
}

test('read() returns no position past the last change of a closed database', async () => {
  const record = { index: 3, clockMs: 0, ...packBody(new Uint8Array(1)) };
  const read = (after: number) => ({ records: after < 3 ? [record] : [], through: 9 });
  const { data, witness } = withWitness({ kept: { after: 0, read }, isClosed: () => true });
  for (const changes of [data, witness])
    for (const after of [2, 3])
      assert.equal((await changes.read({ after, timeoutMs: 0 })).through, 3);
  await assert.rejects(data.read({ after: null, timeoutMs: 0 }), { code: 'moved' });
});

test('read() on a witness starts before a transaction that is partly applied', async () => {
  const request = { after: null, timeoutMs: 0 };
  const kept = { after: 0, startAfter: () => 7 };
  const start = (options: object) => withWitness(options).witness.read(request);
  assert.equal((await start({ kept })).through, 7);
  await assert.rejects(start({ kept, isClosed: () => true }), { code: 'not-ready' });
  await assert.rejects(start({ kept: { after: null } }), { code: 'not-kept' });
});

test('read() on a witness waits for a data node that is behind', async () => {
  const kept = { after: 0, read: () => ({ records: [], through: 8 }) };
  const { witness } = withWitness({ kept, replica: { applied: 8 } });
  assert.deepEqual(await witness.read({ after: 9, timeoutMs: 0 }), { records: [], through: 9 });
});
