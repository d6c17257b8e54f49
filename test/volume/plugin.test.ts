// Tier: long

// The calls of an engine against real nodes. test/services/containers has Docker and Podman.

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';

import { watchBinds } from '../../src/volume/attach/plugin/bind-watch.ts';
import { callPlugin } from '../../src/volume/attach/plugin/engine.suite.ts';
import { until } from '../cluster/nodes.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes } from './attached-machines.ts';
import { holds, IDLE, processTests, sh, startContainer } from './volume-test.ts';

const test = processTests(import.meta.filename);

const PLUGIN = ['--volume-plugin', 'q.sock'];

type Engine = (call: string, name?: string) => Promise<Record<string, unknown>>;

async function engineOf(machines: Machines, at: number): Promise<Engine> {
  const socket = machines.path(at, 'q.sock');
  const engine: Engine = (call, Name = 'shop') => callPlugin({ socket }, call, { Name, ID: 'a' });
  await until('the plugin', () => engine('Capabilities').catch(() => null));
  return engine;
}

async function mount(engine: Engine): Promise<string> {
  return String((await engine('Mount')).Mountpoint);
}

test('the plugin passes a volume between nodes, and neither creates nor deletes one', async () => {
  await using machines = await Machines.make(2);
  machines.start(0, PLUGIN, null);
  const first = await engineOf(machines, 0);
  assert.match(JSON.stringify(await first('Get')), /"state":"unknown"/);
  machines.start(1, PLUGIN, IDLE);
  const second = await engineOf(machines, 1);
  await createVolumes(machines, ['shop']);
  await assert.rejects(first('Mount', 'shpo'), /no volume "?shpo/);
  await assert.rejects(first('Create', '../shop'), /cannot be a volume/);

  const folder = await mount(first);
  await sh(folder, 'echo kept > file');
  assert.deepEqual(await first('Path'), { Mountpoint: folder });
  const Status = {
    state: 'held',
    holder: 'm0',
    acceptLocal: [],
    cache: [],
    durability: 'strict',
    exclude: [],
    maxBytes: null,
    owner: null,
  };
  assert.deepEqual(await first('List'), {
    Volumes: [{ Name: 'shop', Mountpoint: folder, Status }],
  });
  await assert.rejects(mount(second), /the volume shop is in use on node m0/);
  assert.deepEqual(readdirSync(machines.path(1, 'q-mounts')), []);
  // Swarm asks for the volume while its old task is still stopping.
  const [next] = await Promise.all([mount(second), delay(1000).then(() => first('Unmount'))]);
  await first('Remove');
  assert.equal(existsSync(folder), false);
  assert.equal(await sh(next, 'cat file'), 'kept');
});

test('a node ends its containers gently, and its death leaves no usable folder', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const node = machines.start(0, PLUGIN, null);
  await createVolumes(machines, ['shop']);
  const engine = await engineOf(machines, 0);
  const folder = await mount(engine);
  const isBound = watchBinds(folder);
  startContainer(home, `--rbind ${home}`, 'touch in/monitor; exec sleep 600');
  await holds(home, 'test -e monitor');
  assert.equal(await isBound(), false);
  const script = "trap 'echo bye > in/last; exit' TERM; touch in/up; while :; do sleep 0.1; done";
  startContainer(home, `--bind ${folder}`, script);
  await holds(folder, 'test -e up');
  assert.equal(await isBound(), true);

  node.signal('SIGTERM');
  await until('the end of the container', async () => !(await isBound()) || null);
  await engine('Unmount');
  assert.equal(existsSync(`${home}/q.sock`), false);
  assert.equal((await node.ended()).code, 0);

  machines.start(0, PLUGIN, null);
  const killed = await mount(await engineOf(machines, 0));
  await machines.kill(0);
  await holds(home, `! ls ${killed}`);
  machines.start(0, PLUGIN, null);
  assert.equal(await sh(await mount(await engineOf(machines, 0)), 'cat last'), 'bye');
  await holds(home, 'test $(ls q-mounts | wc -l) = 1');
});
