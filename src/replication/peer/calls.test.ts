import assert from 'node:assert/strict';
import { describe, test } from 'node:test';

import { AssertionError } from '../../base/pure/assert.ts';
import type { NodeId } from '../../base/pure/ids.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { type Answer, type CallResult, Calls, type CallRequest } from './calls.ts';
import { MemoryNetwork, type MemoryTransport } from './memory.ts';
import { Recorder, helloOf, join, realClock } from './transport.suite.ts';
import { BULK_TOPICS_FROM, type Packet } from './transport.ts';

const BODY = Uint8Array.of(1, 2, 3);
const EMPTY = new Uint8Array(0);

/** Two connected nodes, each with a `Calls` instance. */
class Pair {
  readonly network = new MemoryNetwork({ clock: realClock });
  readonly a: Side = new Side(this.network, 'a');
  readonly b: Side = new Side(this.network, 'b');

  async start(): Promise<this> {
    for (const { node } of [this.a, this.b]) await node.transport.start(node);
    join(this.a.node, this.b.node);
    await this.a.node.until(() => this.a.node.isConnectedTo('b'), 'a connection');
    await this.b.node.until(() => this.b.node.isConnectedTo('a'), 'a connection');
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { calls, node } of [this.a, this.b]) {
      calls.close();
      await node.transport.close();
    }
  }
}

class Side {
  readonly transport: MemoryTransport;
  readonly calls: Calls;
  readonly node: Recorder;

  constructor(network: MemoryNetwork, id: NodeId) {
    this.transport = network.transport(helloOf(id, `${id}:1`));
    const random = new Sfc32(1, id.charCodeAt(0));
    const { transport } = this;
    const calls = new Calls({ transport, clock: realClock, random, outstandingMax: 4 });
    this.calls = calls;
    this.node = new Recorder(id, this.transport);
    this.node.address = `${id}:1`;
    this.node.whenPacket = (from, packet) => calls.onPacket(from, packet);
    const { onDisconnected } = this.node;
    this.node.onDisconnected = (peer) => {
      calls.onDisconnected(peer);
      onDisconnected.call(this.node, peer);
    };
  }

  /** Makes a call and asserts that it completes once, asynchronously. */
  ask(to: NodeId, options: Partial<CallRequest> = {}): Promise<CallResult> {
    const question = { group: 3, topic: 1, body: BODY, timeoutMs: 30_000, ...options };
    return new Promise((resolve) => {
      let [ended, inside] = [0, true];
      this.calls.call(to, question, (result) => {
        assert.equal(inside, false, 'the call completed synchronously');
        assert.equal(++ended, 1, 'the call completed twice');
        resolve(result);
      });
      inside = false;
    });
  }
}

function failure(result: CallResult): string {
  return result.ok ? 'answered' : result.code;
}

describe('Calls', () => {
  test('call() returns the response of the topic handler', async () => {
    await using pair = await new Pair().start();
    pair.b.calls.handle(3, 1, (from, body, answer) => {
      assert.deepEqual([from, body], ['a', BODY]);
      answer(null, Uint8Array.of(9));
    });
    assert.deepEqual(await pair.a.ask('b'), { ok: true, body: Uint8Array.of(9) });
  });

  test('each group has its own handler for a topic', async () => {
    await using pair = await new Pair().start();
    const groups = [0, 3, 0xffffffff];
    for (const group of groups) {
      pair.b.calls.handle(group, 1, (_from, _body, answer) => answer(String(group), EMPTY));
    }
    pair.b.calls.handle(0, 0xffff, (_from, _body, answer) => answer('the last topic', EMPTY));
    const asked = [...groups, 4].map((group) => pair.a.ask('b', { group }));
    const answers = (await Promise.all(asked)).map((result) => !result.ok && result.message);
    const unknown = 'not-ready: No handler for request type 1 in replication group 4';
    assert.deepEqual(answers, ['0', '3', '4294967295', unknown]);
  });

  test('call() returns the error message of the handler', async () => {
    await using pair = await new Pair().start();
    pair.b.calls.handle(3, 1, (_from, _body, answer) => answer('no-leader: Cannot say', EMPTY));
    assert.deepEqual(await pair.a.ask('b'), {
      ok: false,
      code: 'refused',
      message: 'no-leader: Cannot say',
    });
    const unknown = await pair.a.ask('b', { topic: 2 });
    assert.ok(
      !unknown.ok && /^not-ready: .* type 2 in replication group \d+$/.test(unknown.message),
    );
  });

  test('responses are matched to their calls in any order', async () => {
    await using pair = await new Pair().start();
    const waiting: Answer[] = [];
    pair.b.calls.handle(3, 1, (_from, _body, answer) => {
      waiting.push(answer);
      if (waiting.length < 3) return;
      for (const [at, each] of [...waiting.entries()].reverse()) each(null, Uint8Array.of(at));
    });
    const results = await Promise.all([pair.a.ask('b'), pair.a.ask('b'), pair.a.ask('b')]);
    assert.deepEqual(
      results,
      [0, 1, 2].map((at) => ({ ok: true, body: Uint8Array.of(at) })),
    );
  });

  test('call() times out at its deadline and ignores a late response', async () => {
    await using pair = await new Pair().start();
    const waiting: Answer[] = [];
    pair.b.calls.handle(3, 1, (_from, _body, answer) => void waiting.push(answer));
    const results = await Promise.all([
      pair.a.ask('b', { timeoutMs: 30 }),
      pair.a.ask('b', { timeoutMs: 10 }),
    ]);
    assert.deepEqual(results.map(failure), ['timeout', 'timeout']);
    for (const answer of waiting) answer(null, EMPTY);
    pair.b.calls.handle(3, 2, (_from, _body, answer) => answer(null, EMPTY));
    assert.equal(failure(await pair.a.ask('b', { topic: 2 })), 'answered');
  });

  test('call() takes a response that has waited unread during a stall', () => {
    const clock = new ManualClock();
    let callId = 0;
    const send = (_to: NodeId, packet: Packet): boolean => {
      if (packet.kind === 'call') ({ callId } = packet);
      return true;
    };
    const transport = { send, flush: (): void => {}, disconnect: (): void => {} };
    const calls = new Calls({ transport, clock, random: new Sfc32(1, 1) });
    const results: string[] = [];
    for (const to of ['silent', 'b']) {
      const question = { group: 3, topic: 1, body: BODY, timeoutMs: 100 };
      calls.call(to, question, (result) => results.push(failure(result)));
    }
    clock.pass(2000);
    clock.advance(0);
    calls.onPacket('b', { kind: 'answer', callId, error: null, body: EMPTY });
    clock.advance(200);
    assert.deepEqual(results, ['answered', 'timeout']);
  });

  test('call() fails immediately when the connection closes', async () => {
    await using pair = await new Pair().start();
    pair.b.calls.handle(3, 1, () => pair.network.cut('a', 'b'));
    assert.equal(failure(await pair.a.ask('b')), 'disconnected');
  });

  test('call() fails at once when the peer cannot queue its response', async (t) => {
    await using pair = await new Pair().start();
    const send = t.mock.method(pair.b.transport, 'send');
    send.mock.mockImplementationOnce(() => false);
    pair.b.calls.handle(3, 1, (_from, body, answer) => answer(null, body));
    const result = await pair.a.ask('b');
    assert.match(result.ok ? '' : result.message, /could not send its response/);
    assert.equal(failure(result), 'timeout');
    assert(pair.a.node.isConnectedTo('b'));
  });

  test('call() fails at once when the peer cannot queue anything', async (t) => {
    await using pair = await new Pair().start();
    t.mock.method(pair.b.transport, 'send', () => false);
    pair.b.calls.handle(3, 1, (_from, body, answer) => answer(null, body));
    assert.equal(failure(await pair.a.ask('b')), 'disconnected');
  });

  test('cancelling a call stops its handler and gets a response, on both channels', async () => {
    await using pair = await new Pair().start();
    for (const topic of [1, BULK_TOPICS_FROM]) {
      const begun = Promise.withResolvers<Answer>();
      const ended = Promise.withResolvers<void>();
      pair.b.calls.handle(3, topic, (_from, _body, answer) => {
        begun.resolve(answer);
        return ended.resolve;
      });
      const question = { group: 3, topic, body: BODY, timeoutMs: 30_000 };
      const answered = Promise.withResolvers<CallResult>();
      const cancel = pair.a.calls.call('b', question, answered.resolve);
      const answer = await begun.promise;
      cancel();
      await ended.promise;
      answer(null, EMPTY);
      assert.equal(failure(await answered.promise), 'answered');
    }
    const notes = pair.b.node.packets.flatMap(({ packet }) =>
      packet.kind === 'note' ? [[packet.topic, Buffer.from(packet.body).toString('hex')]] : [],
    );
    // These bytes must not change, because nodes of other versions have to decode them.
    assert.deepEqual(notes, [
      [6, 'd9aefa8796d326'],
      [32774, 'daaefa8796d326'],
    ]);
    pair.b.calls.handle(3, 2, (_from, _body, answer) => answer(null, EMPTY));
    assert.equal(failure(await pair.a.ask('b', { topic: 2 })), 'answered');
  });

  test('cancelling an unsent or already answered call is harmless', async () => {
    await using pair = await new Pair().start();
    pair.b.calls.handle(3, 1, (_from, _body, answer) => {
      answer(null, EMPTY);
      return () => assert.fail('an answered call must not be cancelled');
    });
    const question = { group: 3, topic: 1, body: BODY, timeoutMs: 30_000 };
    const failed = Promise.withResolvers<CallResult>();
    pair.a.calls.call('c', question, failed.resolve)();
    assert.equal(failure(await failed.promise), 'not-connected');
    const answered = Promise.withResolvers<CallResult>();
    const cancel = pair.a.calls.call('b', question, answered.resolve);
    await answered.promise;
    cancel();
    assert.equal(failure(await pair.a.ask('b')), 'answered');
  });

  test('a handler is cancelled when the caller disconnects', async () => {
    await using pair = await new Pair().start();
    const ended = Promise.withResolvers<void>();
    pair.b.calls.handle(3, 1, () => {
      pair.network.cut('a', 'b');
      return ended.resolve;
    });
    assert.equal(failure(await pair.a.ask('b')), 'disconnected');
    await ended.promise;
  });

  test('a response is dropped if the caller has reconnected since the request', async () => {
    await using pair = await new Pair().start();
    let late: Answer = () => assert.fail('the handler has not received the call yet');
    pair.b.calls.handle(3, 1, (_from, _body, answer) => {
      late = answer;
      pair.a.transport.disconnect('b', 'a test');
    });
    assert.equal(failure(await pair.a.ask('b')), 'disconnected');
    const { node } = pair.a;
    await node.until(() => node.isConnectedTo('b'), 'the next connection');
    await pair.b.node.until(() => pair.b.node.log.includes('-a'), 'the disconnect');
    const before = node.packets.length;
    late(null, EMPTY);
    pair.b.calls.handle(3, 2, (_from, _body, answer) => answer(null, EMPTY));
    assert.equal(failure(await pair.a.ask('b', { topic: 2 })), 'answered');
    assert.equal(node.packets.length, before + 1);
  });

  test('call() to a disconnected peer fails with not-connected', async () => {
    await using pair = await new Pair().start();
    assert.equal(failure(await pair.a.ask('c')), 'not-connected');
  });

  test('the number of unanswered calls to a peer is limited', async () => {
    await using pair = await new Pair().start();
    const waiting: Answer[] = [];
    pair.b.calls.handle(3, 1, (_from, _body, answer) => {
      waiting.push(answer);
      if (waiting.length === 4) for (const each of waiting) each(null, EMPTY);
    });
    const results = await Promise.all([1, 2, 3, 4, 5].map(() => pair.a.ask('b')));
    assert.deepEqual(results.map(failure).sort(), [...Array(4).fill('answered'), 'overloaded']);
    pair.b.calls.handle(3, 2, (_from, _body, answer) => answer(null, EMPTY));
    assert.equal(failure(await pair.a.ask('b', { topic: 2 })), 'answered');
  });

  test('close() fails all pending and future calls', async () => {
    await using pair = await new Pair().start();
    pair.b.calls.handle(3, 1, () => pair.a.calls.close());
    assert.equal(failure(await pair.a.ask('b')), 'stopping');
    assert.equal(failure(await pair.a.ask('b')), 'stopping');
  });

  test('answering twice or registering a second handler throws', async () => {
    await using pair = await new Pair().start();
    let twice: Answer = () => {};
    pair.b.calls.handle(3, 1, (_from, _body, answer) => {
      twice = answer;
      answer(null, EMPTY);
    });
    await pair.a.ask('b');
    assert.throws(() => twice(null, EMPTY), AssertionError);
    assert.throws(() => pair.b.calls.handle(3, 1, () => {}), AssertionError);
  });

  test('onPacket() does not consume unrelated packets', async () => {
    await using pair = await new Pair().start();
    const note = { kind: 'note', group: 0, topic: 1, body: EMPTY } as const;
    assert.equal(pair.a.calls.onPacket('b', note), false);
    const stranger = { kind: 'answer', callId: 1, error: null, body: EMPTY } as const;
    assert.equal(pair.a.calls.onPacket('b', stranger), true);
  });
});
