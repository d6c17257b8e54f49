import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ByteReader, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { ALONE, type RequestKey } from '../../sqlite/request/request-key.ts';
import { LONG, madeGroup, type TestGroup, workOf } from '../machine/group.suite.ts';
import { keep, KeptReplies, Replies } from './kept-replies.ts';

function keyOf(number: number, more: Partial<RequestKey> = {}): RequestKey {
  return { client: 'c', number, received: 0, since: 0, digest: '', ...more };
}

/** Looks up `key`. Returns the reply text, an error code, or null for a new request. */
function found(kept: KeptReplies, key: RequestKey): string | null {
  const reply = kept.find(key);
  if (reply instanceof Error) return reply.code;
  return reply === null ? null : Buffer.from(reply).toString();
}

test('find() returns the stored reply for a known request number, and null for a new one', () => {
  const kept = new KeptReplies();
  kept.add(1, [keep(keyOf(1), encodeText('one')), keep(keyOf(3), encodeText('three'))]);
  assert.deepEqual(
    [1, 2, 3, 4].map((number) => found(kept, keyOf(number))),
    ['one', null, 'three', null],
  );
  assert.equal(found(kept, keyOf(1, { digest: 'other' })), 'invalid-request');
  assert.equal(found(kept, keyOf(1, { client: 'another' })), null);
});

test('find() rejects requests whose replies the client has acknowledged', () => {
  const kept = new KeptReplies();
  for (let number = 1; number <= 5; number++)
    kept.add(number, [keep(keyOf(number, { received: number - 1 }), encodeText('x'))]);
  assert.deepEqual(
    [2, 3, 4, 5, 6].map((number) => found(kept, keyOf(number))),
    ['forgotten', 'forgotten', 'x', 'x', null],
  );
});

test('find() distinguishes an evicted client from a new one', () => {
  const kept = new KeptReplies();
  const reply = new Uint8Array(16_000);
  // Store one large reply for each of 600 clients. The total exceeds the size limit.
  for (let at = 1; at <= 600; at++)
    kept.add(at, [keep(keyOf(1, { client: `c${at}`, since: at }), reply)]);
  assert.equal(found(kept, keyOf(1, { client: 'c1' })), 'forgotten');
  assert.equal(found(kept, keyOf(1, { client: 'new', since: 600 })), null);
  assert.equal(found(kept, keyOf(1, { client: 'c600' }))?.length, 16_000);
  const long = keep(keyOf(1, { client: 'long', since: 600 }), new Uint8Array(20_000));
  kept.add(601, [long]);
  assert.equal(found(kept, long.key), 'already-done');
  // Client c1 was evicted, so its request 1 is reported as 'forgotten'. Storing a reply for its
  // request 2 must not change that, or a retry of request 1 would be executed again.
  kept.add(602, [keep(keyOf(2, { client: 'c1' }), reply)]);
  assert.equal(found(kept, keyOf(1, { client: 'c1' })), 'forgotten');
});

test('decode() reverses encode()', () => {
  const kept = new KeptReplies();
  for (let at = 1; at <= 700; at++)
    kept.add(at, [keep(keyOf(at, { client: `c${at % 9}`, received: at - 20 }), encodeText('yes'))]);
  const bytes = kept.encode();
  assert.deepEqual(KeptReplies.decode(new ByteReader(bytes)).encode(), bytes);
  assert.deepEqual(KeptReplies.decode(new ByteReader(new Uint8Array())), new KeptReplies());
});

/** Executes `sql` with an idempotency key. Returns the results as text, or an error code. */
function send(group: TestGroup, sql: string, key: RequestKey): string {
  const { machine } = group.leader;
  const terms = { mayStayOpen: false, key };
  const executed = group.start(workOf([sql]), terms);
  if (executed.kind === 'refused') return executed.error.code;
  group.append([machine.finish()]);
  if (executed.kind === 'done') return Buffer.from(executed.result).toString();
  const { entries, result } = group.finish();
  group.append(entries);
  return Buffer.from(result).toString();
}

for (const [how, sql, added] of [
  ['on the main thread', 'INSERT INTO t (b) VALUES (1)', 1],
  ['on a worker thread', LONG, 20],
] as const) {
  test(`a request that is sent again is executed once (${how})`, () => {
    const group = madeGroup();
    const key = keyOf(1);
    const first = send(group, sql, key);
    // Retry before the commit, after it, on another leader, and after a restart.
    const replies = [send(group, sql, key)];
    group.commit();
    replies.push(send(group, sql, key));
    group.elect(group.node(1));
    replies.push(send(group, sql, key));
    group.commit();
    group.node(1).persist();
    group.restart(1);
    group.commit();
    replies.push(send(group, sql, key));
    assert.deepEqual(replies, Array(4).fill(first));
    group.compare();
    assert.equal(group.leader.value('SELECT count(*) FROM t'), added);
  });
}

test('a request whose entry was lost with its leader is executed again', () => {
  const group = madeGroup();
  send(group, 'INSERT INTO t (b) VALUES (1)', keyOf(1));
  group.elect(group.node(1), group.committed);
  send(group, 'INSERT INTO t (b) VALUES (1)', keyOf(1));
  group.compare();
  assert.equal(group.leader.value('SELECT count(*) FROM t'), 1);
});

test('a request with an idempotency key is never left half done by a leader change', () => {
  const group = madeGroup();
  const { machine } = group.leader;
  const terms = { mayStayOpen: false, key: keyOf(1) };
  const work = workOf(['INSERT INTO t (b) VALUES (1)', LONG]);
  assert.equal(group.start(work, terms).kind, 'exclusive');
  group.append([machine.finish()]);
  // The leader is replaced before its worker thread has finished the request.
  group.elect(group.node(1));
  assert.equal(group.leader.value('SELECT count(*) FROM t'), 0);
});

test('a retry does not execute a part of a request if a later part has already run', () => {
  const codesOf = (more: Partial<RequestKey>): readonly (string | null)[] => {
    const kept = new KeptReplies();
    kept.add(1, [keep(keyOf(2, more), encodeText('done'))]);
    // A rolled-back transaction has an empty reply.
    kept.add(2, [keep(keyOf(4, more), NO_BYTES)]);
    return [1, 2, 3, 5].map((number) => found(kept, keyOf(number, more)));
  };
  const parts = codesOf({ digest: 'COMMIT', since: ALONE });
  assert.deepEqual(parts, ['already-done', 'done', 'transaction-ended', null]);
  assert.deepEqual(codesOf({ digest: 'rights' }), [null, 'done', null, null]);
});

test('statements before BEGIN are not repeated when the request is retried', () => {
  const group = madeGroup();
  const terms = { mayStayOpen: true, key: keyOf(1) };
  const work = workOf(['INSERT INTO t (b) VALUES (1)', 'BEGIN']);
  group.start(work, terms);
  group.append(group.finishPart().entries);
  assert.equal(group.finish().transaction, 'open');
  group.elect(group.node(1));
  const again = group.start(work, terms);
  assert(again.kind === 'refused' && again.error.code === 'already-done');
});

test('the reply to a write is not committed with an earlier entry that has no replies', () => {
  const replies = new Replies(new KeptReplies());
  const key = { client: 'c', number: 1, received: 0, since: 0, digest: '' };
  const earlier = replies.take();
  replies.add(key, Uint8Array.of(1));
  replies.commit(1, earlier);
  // Simulate a leader change before the write commits. The write's reply must be forgotten, so that
  // a retry executes the write again.
  replies.drop();
  assert.equal(replies.find(key), null);
});
