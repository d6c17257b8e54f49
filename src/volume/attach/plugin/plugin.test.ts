import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { silentLogger } from '../../../base/pure/logger.ts';
import { ManualClock } from '../../../base/pure/manual-clock.ts';
import { Scope } from '../../../base/system/scope.ts';
import { whenAborted } from '../../../base/system/waiting.ts';
import { EngineMounts } from './engine-mounts.ts';
import { callPlugin } from './engine.suite.ts';
import { listenAsPlugin, PLUGIN_BODY_BYTES_MAX } from './plugin-server.ts';
import { VolumeDriver, type VolumeDriverPorts } from './volume-driver.ts';
import { mountParentOf } from './volume-plugin.ts';

const NEVER = new AbortController().signal;

/** `EngineMounts` over uses that mount nothing. */
class Machine {
  readonly clock = new ManualClock();
  readonly scope = new Scope({ clock: this.clock, logger: silentLogger });
  /** The uses that are not released, by their folders. */
  readonly mountUses = new Map<string, AbortController>();
  hasContainer = false;
  onAcquire = (): void => {};
  #count = 0;

  readonly mounts = new EngineMounts({
    scope: this.scope,
    watchBinds: () => async () => this.hasContainer,
    acquire: async (volume) => {
      const path = `/${volume}.${++this.#count}`;
      const ended = new AbortController();
      this.mountUses.set(path, ended);
      this.onAcquire();
      return { path, ended: ended.signal, release: async () => void this.mountUses.delete(path) };
    },
  });

  async pass(seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds; passed += 5) {
      this.clock.advance(5000);
      await nextTurn();
    }
  }

  /** Sends `Get`, and lets the time for the lookup pass. */
  async get(body: string, volumes: VolumeDriverPorts['volumes']): Promise<unknown> {
    const driver = new VolumeDriver({ clock: this.clock, mounts: this.mounts, volumes });
    const answer = driver.answer({ path: '/VolumeDriver.Get', body, signal: NEVER });
    const [result] = await Promise.all([answer, nextTurn().then(() => this.pass(5))]);
    return result;
  }
}

test('EngineMounts keeps one lease until each Mount has had its Unmount', async () => {
  const { mounts, mountUses } = new Machine();
  const paths = await Promise.all(['a', 'a', 'b'].map((id) => mounts.mount('shop', id, NEVER)));
  assert.deepEqual(paths, ['/shop.1', '/shop.1', '/shop.1']);
  for (const id of ['a', 'b', 'b', 'unknown']) await mounts.unmount('shop', id);
  assert.equal(mountUses.size, 1);
  await mounts.unmount('shop', 'a');
  assert.equal(mountUses.size, 0);
  assert.equal(mounts.pathOf('shop'), null);
});

test('EngineMounts forgets the ids of a lease that has ended', async () => {
  const { mounts, mountUses } = new Machine();
  mountUses.get(await mounts.mount('shop', 'old', NEVER))?.abort();
  assert.equal(mounts.pathOf('shop'), null);
  assert.equal(await mounts.mount('shop', 'new', NEVER), '/shop.2');
  await mounts.unmount('shop', 'old');
  assert.deepEqual([...mountUses.keys()], ['/shop.2']);
  await mounts.unmount('shop', 'new');
  assert.equal(mountUses.size, 0);
});

test('EngineMounts releases a lease whose caller has given up', async () => {
  const machine = new Machine();
  const caller = new AbortController();
  machine.onAcquire = () => caller.abort(new Error('gone'));
  await assert.rejects(machine.mounts.mount('shop', 'a', caller.signal), /gone/);
  assert.equal(machine.mountUses.size, 0);
});

test('EngineMounts releases a volume soon after its container, without Unmount', async () => {
  const machine = new Machine();
  await machine.mounts.mount('shop', 'a', NEVER);
  machine.hasContainer = true;
  await machine.pass(1000);
  machine.hasContainer = false;
  await machine.pass(10);
  assert.equal(machine.mountUses.size, 1);
  await machine.pass(5);
  assert.equal(machine.mountUses.size, 0);
});

test('EngineMounts gives an engine 15 minutes without a container', async () => {
  const machine = new Machine();
  await machine.mounts.mount('shop', 'a', NEVER);
  await machine.pass(895);
  assert.equal(machine.mountUses.size, 1);
  await machine.pass(5);
  assert.equal(machine.mountUses.size, 0);
});

test('VolumeDriver denies a possible name only if a majority does', async () => {
  const machine = new Machine();
  const silence = Promise.withResolvers<never>().promise;
  const finding = (find: () => Promise<null>) => async () => ({ list: () => [], find });
  const leaderless = finding(() => Promise.reject(new QuorliteError('no-leader', 'no leader')));
  const body = '{"Name":"shop"}';
  for (const volumes of [() => silence, finding(() => silence), leaderless]) {
    const Volume = { Name: 'shop', Mountpoint: '', Status: { state: 'unknown' } };
    assert.deepEqual(await machine.get(body, volumes), { Volume });
    await assert.rejects(
      machine.get(`{"Name":"${'f'.repeat(64)}"}`, volumes),
      /cannot be a volume/,
    );
    assert.equal(await machine.get('', volumes), 'hang up');
  }
  await assert.rejects(
    machine.get(
      body,
      finding(async () => null),
    ),
    /quorlite volume create shop$/,
  );
  for (const malformed of ['{', 'null', '{"Name":5}', `{"Name":"${'a'.repeat(256)}"}`])
    await assert.rejects(machine.get(malformed, leaderless), /expected JSON whose Name/);
});

test('listenAsPlugin() is private, limits bodies, and notices a lost caller', async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-'));
  const socket = join(folder.path, 'new/q.sock');
  const caller = new AbortController();
  const noticed = Promise.withResolvers<void>();
  await using _server = await listenAsPlugin(socket, new Machine().scope, async ({ signal }) => {
    caller.abort();
    noticed.resolve(await whenAborted(signal));
    return {};
  });
  assert.equal(fs.statSync(socket).mode & 0o077, 0);
  const large = { Name: 'a'.repeat(PLUGIN_BODY_BYTES_MAX) };
  await assert.rejects(callPlugin({ socket }, 'Get', large), /exceeds 65536 bytes/);
  await assert.rejects(callPlugin({ socket, signal: caller.signal }, 'Mount', {}), /aborted/);
  await noticed.promise;
});

test('listenAsPlugin() replaces neither a file nor the socket of another process', async () => {
  using folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-'));
  const listen = (name: string) =>
    listenAsPlugin(join(folder.path, name), new Machine().scope, async () => ({}));
  await using _server = await listen('q.sock');
  fs.writeFileSync(join(folder.path, 'file'), '');
  await assert.rejects(listen('q.sock'), /another process listens there/);
  await assert.rejects(listen('file'), /is not a socket/);
  await assert.rejects(listen('a'.repeat(108)), /at most 107 bytes/);
});

test("mountParentOf() stays out of Docker's folder", () => {
  assert.equal(mountParentOf('/run/docker/plugins/quorlite.sock'), '/run/quorlite-mounts');
  assert.equal(mountParentOf('/var/run/docker/plugins/a/b.sock'), '/run/b-mounts');
  assert.equal(mountParentOf('/run/docker2/q.sock'), '/run/docker2/q-mounts');
});
