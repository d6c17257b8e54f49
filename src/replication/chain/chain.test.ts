import assert from 'node:assert/strict';
import { test } from 'node:test';

import * as fc from 'fast-check';

import { must } from '../../base/pure/assert.ts';
import { Sfc32 } from '../../base/pure/prng.ts';
import { EMPTY_CONFIG } from '../raft/config-codec.ts';
import type { ConfirmedRead } from '../raft/effects.ts';
import { Chain } from './chain.ts';
import type { ChainNode } from './layout.ts';
import type { ChainMessage } from './message.ts';

const LIMITS = { appendBytesMax: 1000, windowBytes: 1e6, uncommittedBytesMax: 1e6 };
const EMPTY = {
  hardState: { term: 0, vote: null },
  mark: { index: 0, term: 0, config: EMPTY_CONFIG },
  entries: [],
  commit: 0,
  applied: 0,
  recovering: false,
};
const DATA = Uint8Array.of(1);

const nodesOf = (ids: string): ChainNode[] => ids.split('').map((id) => ({ id, incarnation: id }));

/** A test chain of nodes a, b and c. Disk writes are instant, and leases expire at 100 ms. */
class World {
  readonly cores = new Map<string, Chain>();
  readonly sent: ChainMessage[] = [];
  readonly reads: ConfirmedRead[] = [];
  readonly errors: string[] = [];
  now = 0;

  constructor() {
    for (const node of nodesOf('abc')) {
      const settings = { ...node, ...LIMITS, group: 1, retryMs: 10, patienceMs: 1000 };
      this.cores.set(node.id, new Chain(settings, EMPTY, new Sfc32(1, 2), 0));
      this.core(node.id).confirmLayout(0);
    }
    this.tell('abc', { epoch: 2, order: 'abc', removed: '' });
    this.sent.length = 0;
  }

  core(id: string): Chain {
    return must(this.cores.get(id), () => id);
  }

  tell(ids: string, next: { epoch: number; order: string; removed: string }): void {
    const order = nodesOf(next.order);
    const lists = { order, complete: order, joining: [], removed: nodesOf(next.removed) };
    const layout = { ...lists, revision: next.epoch, epoch: next.epoch, minimum: 2, leaseMs: 100 };
    for (const id of ids) this.core(id).setLayout(layout, [], this.now);
    this.run();
  }

  /** Runs all nodes and delivers their messages. Messages whose kind equals `lost` are dropped. */
  run(lost = ''): void {
    for (let round = 0; round < 20; round++) {
      for (const core of this.cores.values()) {
        core.tick(this.now);
        const effects = core.takeEffects();
        if (effects === null) continue;
        if (effects.write !== null) core.ioDone(effects.write.ticket);
        this.reads.push(...effects.reads);
        this.errors.push(...effects.protocolErrors.map(({ reason }) => reason));
        this.sent.push(...effects.sendNow);
        const delivered = effects.sendNow.filter(({ kind }) => kind !== lost);
        for (const message of delivered) this.core(message.to).step(message, this.now);
      }
    }
  }
}

test('an idle chain sets no timer and serves reads without sending messages', () => {
  const world = new World();
  for (const core of world.cores.values()) core.readIndex(1);
  world.run();
  assert.deepEqual(
    world.reads.map(({ version }) => version),
    ['clean', 'clean', 'clean'],
  );
  assert.deepEqual(world.sent, []);
  for (const core of world.cores.values()) assert.equal(core.deadline(), Infinity);
});

test('C4: dirty reads share one query to the tail, which replaces a lost acknowledgement', () => {
  const world = new World();
  const head = world.core('a');
  head.propose([DATA]);
  world.run('acknowledge');
  head.propose([DATA]);
  for (const context of [1, 2]) head.readIndex(context);
  world.run('forward');
  assert.equal(world.sent.filter(({ kind }) => kind === 'version-query').length, 1);
  assert.deepEqual(
    world.reads,
    [1, 2].map((context) => ({ context, index: 2, version: 'dirty' })),
  );
  assert.deepEqual([head.commit, head.last], [2, 3]);
});

test('a read waits for an expired lease to be renewed, even if the renewal is slow', () => {
  const world = new World();
  world.now = 100;
  world.run();
  world.core('b').readIndex(1);
  world.now = 500;
  world.run();
  assert.equal(world.reads.length, 0);
  world.core('b').confirmLayout(100);
  world.run();
  assert.equal(world.reads.length, 1);
});

for (const fence of ['acknowledgement', 'lease expiry']) {
  test(`commits wait for a removed node's ${fence}, but clean reads do not`, () => {
    const world = new World();
    const next = { epoch: 3, order: 'ab', removed: 'c' };
    world.tell('ab', next);
    world.core('a').readIndex(1);
    world.now = 109;
    world.run();
    assert.deepEqual([world.core('a').commit, world.reads.length], [1, 1]);
    if (fence === 'acknowledgement') world.tell('c', next);
    else world.now = 111;
    world.run();
    assert.equal(world.core('a').commit, 2);
    assert.equal(world.core('c').isReadable(world.now), false);
  });
}

test('a node defers messages of future epochs, and reports those that contradict its log', () => {
  const world = new World();
  const core = world.core('b');
  const forward = { kind: 'forward', from: 'a', to: 'b', durable: 9, commit: 9 } as const;
  const other = { ...forward, previous: { index: 1, term: 1 }, entries: [], wantsReply: true };
  core.step({ ...other, epoch: 77 }, 0);
  assert.equal(core.takeEffects(), null);
  core.step({ ...other, epoch: 2 }, 0);
  core.step({ kind: 'version-reply', from: 'c', to: 'b', epoch: 2, queryId: 1, commit: 9 }, 0);
  world.run();
  assert.deepEqual(world.errors, [
    'Committed entries differ between node a and this node',
    'The last node of the replication chain committed entry 9, ' +
      'but the local log is known to be correct only up to entry 1',
  ]);
  assert.deepEqual([core.currentTerm, core.commit], [2, 1]);
});

test('Chain.step() never throws on arbitrary messages', async () => {
  const [number, id, flag] = [fc.nat(4), fc.constantFrom('a', 'b', 'c'), fc.boolean()];
  const fields = fc.record({
    kind: fc.constantFrom('forward', 'forward', 'acknowledge', 'version-query', 'version-reply'),
    from: id,
    to: id,
    epoch: fc.constantFrom(1, 2, 2, 2, 3),
    previous: fc.record({ index: number, term: number }),
    terms: fc.array(number, { maxLength: 2 }),
    durable: number,
    commit: number,
    received: number,
    queryId: number,
    wantsReply: flag,
    hasGap: flag,
  });
  const property = fc.property(fc.array(fields, { size: 'medium' }), (messages) => {
    const world = new World();
    for (const { terms, ...message } of messages) {
      const first = message.previous.index + 1;
      const entries = terms.map(
        (term, at) => ({ index: first + at, term, kind: 'normal', data: DATA }) as const,
      );
      world.core(message.to).step({ ...message, entries }, 0);
      if (terms.length === 2) world.core('a').propose([DATA]);
      world.run();
    }
  });
  await fc.assert(property);
});
