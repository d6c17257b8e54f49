import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { after, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { messageOf } from '../../base/pure/errors.ts';
import { loggerOfWarnings } from '../../base/pure/logger.ts';
import { ManualClock } from '../../base/pure/manual-clock.ts';
import { problemsOf, withProblems } from '../../base/pure/problems/list.ts';
import { Scope } from '../../base/system/scope.ts';
import { plainSite } from '../../process/command.ts';
import { parseMountTable } from '../../process/mount-table.ts';
import { NO_VOLUME_SETTINGS } from '../../sqlite/request/volume-settings.ts';
import type { VolumeStore } from '../store/store.ts';
import type { MountOptions } from './mount.ts';
import { type MountSystem, TenureMount, watchForUnmounts } from './tenure-mount.ts';

const root = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-tenure-`);
after(() => root.remove());

const PLAN: MountOptions = {
  volumes: ['a', 'b'].map((name) => ({
    name,
    path: `/${name}`,
    scratch: `${root.path}/${name}`,
    local: `${root.path}/excluded`,
    excluded: [],
    settings: NO_VOLUME_SETTINGS,
  })),
  mark: 'ours',
  isPrivate: false,
  usesFusermount: false,
  hasOwnUts: false,
  hostname: null,
  holdsAnswers: true,
  isGated: false,
  logsCalls: false,
};

/** A machine that mounts nothing. It records each step, and the test decides when that finishes. */
class Machine implements MountSystem {
  readonly clock = new ManualClock();
  readonly warnings: string[] = [];
  readonly logger = withProblems(
    loggerOfWarnings((text) => void this.warnings.push(text)),
    this.clock,
  );
  readonly failure = new AbortController();
  readonly disconnection = new AbortController();
  readonly withdrawal = new AbortController();
  /** The mark of the mount at each folder. */
  readonly marks = new Map(PLAN.volumes.map(({ path }) => [path, PLAN.mark]));
  readonly closedStores = new Set<string>();
  readonly users = { kill: () => this.#step('kill'), exited: null };
  onServe = (): void => {};
  readonly #steps: string[] = [];
  readonly #held = new Map<string, Promise<void>>();

  open(changes: Partial<MountOptions> = {}): Promise<TenureMount> {
    const stores = PLAN.volumes.map(({ name }) => ({
      waits: { becomeStrict: (): void => void this.#step(`make ${name} strict`) },
      close: (): void => void this.closedStores.add(name),
      settled: () => this.#step(`settle ${name}`),
    })) as VolumeStore[];
    const plan = { ...PLAN, ...changes };
    const localFiles = {
      prepare: () => Promise.resolve(),
      watch: () => {},
      onDrained: () => void this.#step('trust caches'),
    };
    return TenureMount.open(
      { plan, stores, localFiles, signal: this.withdrawal.signal, ports: this },
      this,
    );
  }

  /** Keeps a step from finishing until the result is settled. */
  hold(step: string): PromiseWithResolvers<void> {
    const held = Promise.withResolvers<void>();
    this.#held.set(step, held.promise);
    return held;
  }

  /** Checks which steps have begun since the last call. */
  async expect(...steps: string[]): Promise<void> {
    await nextTurn();
    assert.deepEqual(this.#steps.splice(0), steps);
  }

  spawn(): ReturnType<MountSystem['spawn']> {
    return {
      failed: this.failure.signal,
      disconnected: this.disconnection.signal,
      site: plainSite(PLAN.mark, null),
      access: { kind: 'machine', paths: [] },
      unsavedVolumes: ['b'],
      serve: () => Promise.try(this.onServe),
      receiveCtimes: () => Promise.resolve(),
      durable: () => this.#step('durable'),
      abort: () => void this.#step('stop answering'),
      release: () => void this.#step('fail calls'),
      close: () => this.#step('unmount volumes'),
    };
  }

  readTable(): ReturnType<MountSystem['readTable']> {
    return [...this.marks].flatMap(([folder, mark]) =>
      parseMountTable(`2 1 0:9 / ${folder} rw - fuse.quorlite quorlite:a:${mark} rw`),
    );
  }

  bind(_source: string, folder: string): Promise<string | null> {
    this.marks.set(folder, PLAN.mark);
    return this.#step(`bind ${folder}`).then(() => null, messageOf);
  }

  unmount(folder: string): Promise<void> {
    this.marks.delete(folder);
    return this.#step(`unmount ${folder}`);
  }

  async #step(name: string): Promise<void> {
    this.#steps.push(name);
    await this.#held.get(name);
  }
}

const ENDINGS: [string, RegExp, (machine: Machine, mount: TenureMount) => unknown][] = [
  ['a planned end', /is closed/, (_, mount) => mount.close()],
  ['a failure', /deposed/, ({ failure }) => failure.abort(new Error('deposed'))],
  ['an umount of a volume', /\/b was unmounted/, ({ marks }) => marks.delete('/b')],
  ['an umount of a bind', /\/c was unmounted/, ({ marks }) => marks.delete('/c')],
  ['a replaced mount', /\/a was unmounted/, ({ marks }) => marks.set('/a', 'theirs')],
  [
    'an umount that the kernel reports',
    /\/a was unmounted/,
    ({ marks, disconnection }) => {
      marks.clear();
      disconnection.abort(new Error('gone'));
    },
  ],
  ['an aborted connection', /gone/, ({ disconnection }) => disconnection.abort(new Error('gone'))],
];

for (const [name, reason, end] of ENDINGS)
  test(`TenureMount kills, then fails calls, then unmounts after ${name}`, async () => {
    const machine = new Machine();
    const mount = await machine.open();
    const kill = machine.hold('kill');
    const exit = Promise.withResolvers<void>();
    mount.setUsers({ ...machine.users, exited: exit.promise });
    watchForUnmounts(new Scope(machine), { pauseMs: 250, mounts: () => [mount] }, machine);
    await mount.addFolder('/c', '/a');
    machine.clock.advance(250);
    await machine.expect('bind /c');

    end(machine, mount);
    machine.clock.advance(250);
    assert.match(messageOf(mount.ended.reason), reason);
    assert.deepEqual([...machine.closedStores], ['a', 'b']);
    await machine.expect('kill', 'stop answering');
    kill.resolve();
    await machine.expect('fail calls');
    exit.resolve();
    await machine.expect('unmount /c', 'unmount volumes');
    await mount.closed;
  });

const DRAIN_ENDINGS: [string, number, (machine: Machine, settle: () => void) => unknown][] = [
  ['a majority has all', 0, (_, settle) => settle()],
  ['30 s have passed', 1, ({ clock }) => clock.advance(1)],
  ['the mount fails', 1, ({ failure }) => failure.abort(new Error('deposed'))],
];

for (const [name, warnings, end] of DRAIN_ENDINGS)
  test(`TenureMount kills after an umount, and then drains until ${name}`, async () => {
    const machine = new Machine();
    const mount = await machine.open({ isGated: true });
    const kill = machine.hold('kill');
    const settling = machine.hold('settle b');
    mount.setUsers(machine.users);
    mount.checkFolders([]);
    const closed = mount.close();
    const saving = ['durable', 'settle a', 'settle b'];
    await machine.expect('kill', 'make a strict', 'make b strict', ...saving);
    machine.clock.advance(29_999);
    await machine.expect();
    assert.equal(machine.closedStores.size, 0);

    end(machine, settling.resolve);
    await machine.expect('stop answering');
    assert.equal(machine.closedStores.size, 2);
    assert.equal(machine.warnings.length, warnings);
    kill.resolve();
    await machine.expect('fail calls', 'unmount volumes');
    await closed;
  });

test('a drain that the end of an umount overtakes reports no loss', async () => {
  const machine = new Machine();
  const mount = await machine.open({ isGated: true });
  const settling = machine.hold('settle b');
  mount.setUsers(machine.users);
  mount.checkFolders([]);
  await nextTurn();
  const durable = machine.hold('durable');
  await mount.drain();
  settling.resolve();
  await mount.closed;
  durable.reject(new Error('/a was unmounted'));
  await nextTurn();
  assert.deepEqual(machine.warnings, []);
});

test('TenureMount kills users that were starting when it ended', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  const start = Promise.withResolvers<Machine['users']>();
  mount.setUsers(start.promise);
  mount.end();
  await machine.expect();
  start.resolve(machine.users);
  await machine.expect('kill', 'stop answering', 'fail calls', 'unmount volumes');
  assert.throws(() => mount.setUsers(machine.users), /is closed/);
});

test('TenureMount unmounts if its users cannot start, and reports a failed umount', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  const unmounting = machine.hold('unmount volumes');
  mount.setUsers(Promise.reject(new Error('no such program')));
  mount.end();
  await machine.expect('stop answering', 'fail calls', 'unmount volumes');
  unmounting.reject(new Error('not permitted'));
  await assert.rejects(mount.closed, /not permitted/);
});

test('TenureMount removes a bind that its end has interrupted', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  const binding = machine.hold('bind /c');
  const added = mount.addFolder('/c', '/a');
  await machine.expect('bind /c');
  mount.end();
  await machine.expect('stop answering', 'fail calls');
  binding.reject(new Error('aborted'));
  await machine.expect('unmount /c', 'unmount volumes');
  assert.equal(await added, null);
});

test('checkFolders() accepts a folder after removeFolder(), and a private mount', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  await mount.addFolder('/c', '/a');
  await mount.removeFolder('/a');
  mount.checkFolders();
  const hidden = await machine.open({ isPrivate: true });
  hidden.checkFolders([]);
  await machine.expect('bind /c', 'unmount /a');
});

test('open() obeys its signal only until the volumes are mounted', async () => {
  const early = new Machine();
  early.onServe = () => {
    early.withdrawal.abort();
    throw new Error('the process has ended');
  };
  await assert.rejects(early.open(), /has ended/);
  await early.expect('stop answering');
  await assert.rejects(early.open(), { name: 'AbortError' });

  const late = new Machine();
  await late.open();
  late.withdrawal.abort();
  await late.expect();
});

test('drain() waits for the returned calls, and then for each store', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  const durable = machine.hold('durable');
  const drained = mount.drain();
  await machine.expect('durable');
  durable.resolve();
  await machine.expect('settle a', 'settle b');
  assert.equal(await drained, true);
});

test('drain() gives up after 5 s, or 30 s under the gate, and leaves the mount', async () => {
  for (const isGated of [false, true]) {
    const machine = new Machine();
    const mount = await machine.open({ isGated });
    machine.hold('settle b');
    const drained = mount.drain();
    machine.clock.advance(isGated ? 29_999 : 4999);
    assert.equal(await Promise.race([drained, nextTurn('waits')]), 'waits');
    machine.clock.advance(1);
    assert.equal(await drained, false);
    assert.equal(mount.ended.aborted, false);
  }
});

test('drainLast() first makes the volumes strict, and only it trusts the caches', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  const saving = ['durable', 'settle a', 'settle b'];
  await mount.drain();
  await machine.expect(...saving);
  await mount.drainLast();
  await machine.expect('make a strict', 'make b strict', ...saving, 'trust caches');
});

test('drainLast() warns if its time or its mount ends before a store has settled', async () => {
  for (const isLate of [true, false]) {
    const machine = new Machine();
    const mount = await machine.open();
    machine.hold('settle b');
    const drained = mount.drainLast();
    if (isLate) machine.clock.advance(5000);
    else mount.end();
    await drained;
    assert.match(machine.warnings.join('\n'), /last changes may be lost/);
  }
});

test('drain() ends with the mount, and warns of changes that may be lost', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  const durable = machine.hold('durable');
  const drained = mount.drain();
  mount.end();
  await drained;
  durable.reject(new Error('deposed'));
  await nextTurn();
  assert.match(machine.warnings.join('\n'), /last changes may be lost/);
});

test('drain() warns once of lost changes, however many users ask', async () => {
  const machine = new Machine();
  const mount = await machine.open();
  const durable = machine.hold('durable');
  const drains = [mount.drain(), mount.drain()];
  durable.reject(new Error('deposed'));
  await Promise.all(drains);
  assert.equal(machine.warnings.length, 1);
  await mount.close();
});

const FSYNC = PLAN.volumes.map((volume) => ({
  ...volume,
  settings: { ...volume.settings, durability: 'fsync' as const },
}));

for (const [name, plan, drain, lost] of [
  ['fsync and a late drain', { volumes: FSYNC }, 'late', ['b']],
  ['fsync and no drain', { volumes: FSYNC }, 'none', ['b']],
  ['fsync and a drain', { volumes: FSYNC }, 'in time', []],
  ['the gate', { volumes: FSYNC, isGated: true }, 'late', []],
  ['strict volumes', {}, 'late', []],
] as const)
  test(`TenureMount stores ${lost.length} losses with ${name}`, async () => {
    const machine = new Machine();
    const mount = await machine.open(plan);
    if (drain === 'late') machine.hold('durable');
    const drained = drain === 'none' ? null : mount.drainLast();
    await nextTurn();
    machine.clock.advance(30_000);
    await drained;
    await mount.close();
    const problems = problemsOf(machine.logger).current();
    assert.deepEqual(
      problems.map(({ subject }) => subject),
      lost,
    );
  });
