import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';

import { silentLogger } from '../../src/base/pure/logger.ts';
import { ManualClock } from '../../src/base/pure/manual-clock.ts';
import { Scope } from '../../src/base/system/scope.ts';
import type { Pod } from '../../src/volume/kubernetes/api/objects.ts';
import { type Draw, Randomness, STREAM } from '../common/random.ts';
import { API_CONTRACT } from './api-contract.suite.ts';
import { ApiLink, NO_API_FAULTS } from './api-link.ts';
import { FakeApiServer } from './api-server.ts';

const SUBJECT = { namespace: 'shop', name: 'web', uid: 'u' };
const NOTE = { type: 'Warning', reason: 'Stuck', message: 'It is stuck' } as const;

class Scene {
  readonly clock = new ManualClock();
  readonly scope = new Scope({ clock: this.clock, logger: silentLogger });
  readonly server = new FakeApiServer(this.clock);
  readonly draw: Draw;
  readonly link: ApiLink;

  constructor(seed: number) {
    this.draw = new Randomness(seed).stream(STREAM.link, 0);
    this.link = new ApiLink({
      server: this.server,
      scope: this.scope,
      draw: this.draw,
      nodeName: 'a',
    });
  }

  readonly pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 100) {
      await setImmediate();
      this.clock.advance(100);
    }
  };
}

for (const [name, check] of Object.entries(API_CONTRACT))
  test(`FakeApiServer ${name}`, async () => {
    const { link, scope, pass } = new Scene(1);
    const site = { api: link.api, scope, namespace: 'shop' };
    await Promise.race([check(site), pass(10_000).then(() => assert.fail('The check hangs'))]);
  });

test('watch() shows only states that the server had, in order, up to the last', async () => {
  const isKept = ({ metadata }: Pod): boolean => metadata.deletionTimestamp === undefined;
  const textOf = (pods: Pod[]): string =>
    pods
      .map(({ metadata }) => metadata.resourceVersion)
      .sort()
      .join();
  const fields = { 'spec.nodeName': 'a' };
  for (let seed = 1; seed <= 10; seed++) {
    const { link, server, scope, draw, pass } = new Scene(seed);
    const states = [''];
    const shown: string[] = [];
    server.onChange(() => states.push(textOf(server.list('Pod', { fields }).filter(isKept))));
    const cache = link.api.watch('Pod', scope, {
      fields,
      keeps: isKept,
      onChange: () => shown.push(textOf(cache.list())),
    });
    link.faults = {
      ...NO_API_FAULTS,
      watchLagMsMax: 500,
      lostRequestPercent: 5,
      lostAnswerPercent: 10,
    };
    for (let step = 0; step < 150; step++) {
      const metadata = { namespace: draw.pick(['x', 'y']), name: `pod${draw.below(8)}` };
      const spec = { nodeName: draw.pick(['a', 'a', 'b']) };
      if (server.get('Pod', metadata) === null) server.create('Pod', { metadata, spec });
      else if (draw.percent(50)) server.patch('Pod', metadata, { spec });
      else server.delete('Pod', metadata, { gracePeriodSeconds: draw.pick([0, 0, 5]) });
      if (draw.percent(5)) server.compact();
      server.isDown = draw.percent(3);
      link.faults.isCut = draw.percent(2);
      await pass(draw.below(400));
    }
    server.isDown = false;
    link.faults = { ...NO_API_FAULTS };
    await pass(15_000);
    let reached = 0;
    for (const state of shown) {
      reached = states.indexOf(state, reached);
      assert.notEqual(reached, -1, `seed ${seed}`);
    }
    assert.deepEqual([cache.isSynced, shown.at(-1)], [true, states.at(-1)], `seed ${seed}`);
  }
});

test('watch() is synced after a long outage only when it has caught up', async () => {
  const { link, server, scope, pass } = new Scene(1);
  const shown: (number | false)[] = [];
  const cache = link.api.watch('Node', scope, {
    onChange: () => shown.push(cache.isSynced && cache.list().length),
  });
  await pass(1000);
  link.faults.isCut = true;
  await pass(30_000);
  server.create('Node', { metadata: { name: 'a' } });
  link.faults.isCut = false;
  await pass(10_000);
  assert.deepEqual(shown, [0, false, 1]);
});

test('event() sends equal events once despite lost answers, and renews them', async () => {
  const { link, server, clock, pass } = new Scene(1);
  const countsAfter = async (ms: number): Promise<number[]> => {
    clock.advance(ms);
    link.api.event('Pod', SUBJECT, NOTE);
    await pass(5000);
    return server.list('Event').map(({ count }) => count);
  };
  link.faults.lostAnswerPercent = 100;
  assert.deepEqual(await countsAfter(0), [1]);
  link.faults.lostAnswerPercent = 0;
  assert.deepEqual(await countsAfter(60_000), [1]);
  assert.deepEqual(await countsAfter(60_000), [1]);
  assert.deepEqual(await countsAfter(300_000), [2]);
  for (const { metadata } of server.list('Event')) server.delete('Event', metadata);
  assert.deepEqual(await countsAfter(300_000), [3]);
});

test('event() outlasts an outage, and one object cannot crowd out another', async () => {
  const { link, server, pass } = new Scene(1);
  server.isDown = true;
  for (let count = 0; count < 2000; count++)
    link.api.event('Pod', SUBJECT, { ...NOTE, message: `Attempt ${count}` });
  link.api.event('Node', { name: 'a', uid: 'n' }, NOTE);
  await pass(5000);
  server.isDown = false;
  await pass(15_000);
  const namespaces = server.list('Event').map(({ metadata }) => metadata.namespace);
  assert.deepEqual(namespaces, [...Array<string>(10).fill('shop'), 'default']);
});
