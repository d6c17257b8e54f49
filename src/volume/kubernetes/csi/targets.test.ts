import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import * as fc from 'fast-check';

import { messageOf } from '../../../base/pure/errors.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { abortable } from '../../../base/system/abortable.ts';
import { Scope } from '../../../base/system/scope.ts';
import { whenAborted } from '../../../base/system/waiting.ts';
import type { EngineMountUse } from '../../attach/engine-folders.ts';
import { csiCodeOf } from './errors.ts';
import type { PreparationWait } from './preparation.ts';
import { type TargetRequest, Targets } from './targets.ts';

/** Each mount, bind and unmount takes one step. */
const STEP_MS = 1000;
const WAIT_STEPS = 10;

/** Pods that are each on a machine of their own, and compete for volumes. */
class World {
  readonly clock = new ManualClock();
  readonly tenures = new Map<string, AbortController>();
  /** The use that each folder shows. */
  readonly binds = new Map<string, EngineMountUse>();
  /** The result of the last call to publish, by `POD/VOLUME`. */
  readonly answers = new Map<string, string>();
  readonly #machines = new Map<string, Targets>();
  groupChanges = 0;

  machine(pod: string): Targets {
    const targets = this.#machines.get(pod) ?? this.#start(pod);
    this.#machines.set(pod, targets);
    return targets;
  }

  publish(name: string, group: number | null = null): void {
    const request = { ...requestOf(name), group };
    const isLive = (): boolean => this.binds.get(request.path)?.ended.aborted === false;
    this.answers.set(name, 'pending');
    void this.machine(name[0])
      .publish(request, WAIT_STEPS * STEP_MS)
      .then(
        () => this.answers.set(name, isLive() ? 'ok' : 'ok without the volume'),
        (error: unknown) => this.answers.set(name, `${csiCodeOf(error)} ${messageOf(error)}`),
      );
  }

  unpublish(name: string): void {
    this.answers.set(name, 'pending');
    void this.machine(name[0])
      .unpublish(requestOf(name))
      .then(() => this.answers.delete(name));
  }

  lose(volume: string): void {
    this.tenures.get(volume)?.abort(new Error('no majority'));
  }

  async run(steps: number): Promise<void> {
    await nextTurn();
    for (let step = 0; step < steps; step++) {
      this.clock.advance(STEP_MS);
      await nextTurn();
    }
  }

  #steps(count: number): Promise<void> {
    return new Promise((resolve) => void this.clock.after(count * STEP_MS, resolve));
  }

  #start(pod: string): Targets {
    const { clock, binds } = this;
    return new Targets({
      scope: new Scope({ clock, logger: silentLogger }),
      cores: { count: 2, busyMs: () => clock.now() },
      acquire: (volume, wait) => this.#acquire(volume, wait),
      folders: {
        mounted: () => {
          const own = [...binds].filter(([path]) => path.startsWith(`/pods/${pod}/`));
          return new Map(own.map(([path, use]) => [path, use.path]));
        },
        bind: (use, path) => this.#steps(1).then(() => void binds.set(path, use)),
        remove: (path) => this.#steps(1).then(() => void binds.delete(path)),
        giveToGroup: () => {
          this.groupChanges++;
          return this.#steps(1.5 * WAIT_STEPS);
        },
      },
    });
  }

  async #acquire(volume: string, { signal, onWait }: PreparationWait): Promise<EngineMountUse> {
    for (let held = this.tenures.get(volume); held; held = this.tenures.get(volume)) {
      const ended = whenAborted(held.signal);
      onWait('it is in use');
      await abortable(() => ended, signal);
    }
    const tenure = new AbortController();
    this.tenures.set(volume, tenure);
    tenure.signal.addEventListener('abort', () => this.tenures.delete(volume));
    await this.#steps(1);
    return { path: volume, ended: tenure.signal, release: async () => tenure.abort() };
  }
}

function requestOf(name: string): TargetRequest {
  const [pod, volume] = name.split('/');
  const path = `/pods/${pod}/volumes/kubernetes.io~csi/${volume}/mount`;
  return { path, volume, isReadOnly: false, mayExecute: true, isExclusive: false, group: null };
}

/** Returns a world in which the pod p has the volume a, and a call of q for it has timed out. */
async function contested(): Promise<World> {
  const world = new World();
  world.publish('p/a');
  world.publish('q/a');
  await world.run(WAIT_STEPS);
  assert.equal(world.answers.get('q/a'), 'UNAVAILABLE Cannot mount a yet: it is in use');
  return world;
}

test('publish() continues a change of the group that has outlasted its call', async () => {
  const world = new World();
  world.publish('p/a', 7);
  await world.run(WAIT_STEPS);
  assert.match(String(world.answers.get('p/a')), /^UNAVAILABLE .*fsGroup 7/);
  world.publish('p/a', 7);
  await world.run(300);
  assert.equal(world.answers.get('p/a'), 'ok');
  assert.equal(world.groupChanges, 1);
  assert.equal(world.tenures.size, 1);
});

const WITHDRAWALS: Record<string, (world: World) => unknown> = {
  'is deleted': (world) => world.machine('q').cancel('q'),
  'is unpublished': (world) => world.unpublish('q/a'),
  'kubelet has forgotten': (world) => world.run(240),
};

for (const [name, withdraw] of Object.entries(WITHDRAWALS))
  test(`Targets takes no volume for a waiting pod that ${name}`, async () => {
    const world = await contested();
    await withdraw(world);
    world.unpublish('p/a');
    await world.run(3);
    assert.equal(world.tenures.size, 0);
    assert.deepEqual(world.machine('q').list(), []);
  });

test("revoke() frees a pod's volume, and leaves its folder covered", async () => {
  const world = await contested();
  world.machine('p').revoke('other');
  assert.equal(world.machine('p').list()[0].state, 'live');
  world.machine('p').revoke('p');
  world.publish('q/a');
  await world.run(3);
  assert.equal(world.answers.get('q/a'), 'ok');
  assert.equal(world.machine('p').list()[0].state, 'dead');
  assert.ok(world.binds.has(requestOf('p/a').path));
});

test('publish() gives two volumes to one of two pods that ask in opposite orders', async () => {
  const world = new World();
  for (const name of ['p/a', 'q/b', 'p/b', 'q/a']) world.publish(name);
  await world.run(WAIT_STEPS);
  assert.deepEqual([world.answers.get('p/a'), world.answers.get('p/b')], ['ok', 'ok']);
  assert.match(String(world.answers.get('q/b')), /must first get the volume a/);
});

test('publish() names a deadlock that a late call has made possible', async () => {
  const world = new World();
  for (const name of ['p/a', 'q/b', 'p/b', 'q/a']) {
    world.publish(name);
    await world.run(WAIT_STEPS);
  }
  assert.match(String(world.answers.get('q/a')), /already has b\. .* delete either/);
});

test('Targets reports a target as dead that somebody has unmounted', async () => {
  const world = await contested();
  const states: string[] = [];
  world.machine('p').onChange(() => states.push(world.machine('p').list()[0].state));
  world.binds.clear();
  await world.run(3);
  assert.deepEqual(states, ['dead']);
});

test('publish() leaves no bind if the tenure ends during it', async () => {
  const world = new World();
  world.publish('p/a');
  await world.run(1);
  world.lose('a');
  await world.run(2);
  assert.match(String(world.answers.get('p/a')), /no majority/);
  assert.equal(world.binds.size, 0);
});

test('unpublish() removes one target at a time on a machine with two busy cores', async () => {
  const world = new World();
  const names = ['p/a', 'p/b', 'p/c'];
  for (const name of names) world.publish(name);
  await world.run(WAIT_STEPS);
  for (const name of names) world.unpublish(name);
  const remaining = [world.binds.size];
  for (const _ of names) {
    await world.run(1);
    remaining.push(world.binds.size);
  }
  assert.deepEqual(remaining, [3, 2, 1, 0]);
});

test('Targets gives no pod a bare folder, and leaks nothing, in any order of events', async () => {
  const event = fc.record({
    kind: fc.constantFrom('publish', 'publish', 'unpublish', 'lose', 'cancel'),
    name: fc.constantFrom('p/a', 'p/b', 'q/a', 'q/b'),
    steps: fc.constantFrom(0, 1, 2, WAIT_STEPS),
  });
  const property = fc.property(fc.array(event, { minLength: 30 }), async (events) => {
    const world = new World();
    const started = new Set<string>();
    for (const { kind, name, steps } of events) {
      if (kind === 'lose') world.lose(name[2]);
      else if (kind === 'cancel') world.machine(name[0]).cancel(name[0]);
      else if (world.answers.get(name) !== 'pending') world[kind](name);
      if (kind === 'unpublish') started.delete(name);
      await world.run(steps);
      for (const [one, answer] of world.answers) {
        assert.notEqual(answer, 'ok without the volume');
        if (answer === 'ok') started.add(one);
      }
      for (const one of started) assert.ok(world.binds.has(requestOf(one).path));
    }
    await world.run(2 * WAIT_STEPS);
    // kubelet does not clean up after a final code.
    for (const [name, answer] of world.answers)
      if (/^(ok|UNAVAILABLE|ABORTED)/.test(answer)) world.unpublish(name);
    await world.run(WAIT_STEPS);
    assert.deepEqual([...world.binds.keys(), ...world.tenures.keys()], []);
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});
