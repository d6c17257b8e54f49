// Tier: long
// Guards data: an answer leaves before its write is replicated.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, statSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';

import { findFreePorts } from '../../src/base/net/free-ports.ts';
import { until } from '../cluster/nodes.ts';
import { Machines } from '../cluster/run/machines.ts';
import { logs, step, volumeTests } from './volume-test.ts';

const test = volumeTests(import.meta.filename, 'python3 -V');

/** Greets a client with its machine's number, runs the client's code, and answers with `result`. */
const SERVER = `
import os, signal, socket, sqlite3, sys
db = sqlite3.connect('a/app.db', isolation_level=None)
db.executescript('PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS t (v)')
def append(path, size=1):
    with open(path, 'ab') as file: file.write(b'x' * size)
def last_changes(*_):
    for _ in range(30): db.execute('INSERT INTO t VALUES (1)'); append('a/last')
    os._exit(0)
signal.signal(signal.SIGTERM, last_changes)
server = socket.create_server(('127.0.0.1', int(sys.argv[1])))
while True:
    with server.accept()[0] as client:
        try:
            client.sendall(os.getcwd()[-1].encode())
            result = 'done'
            exec(client.makefile().read())
            client.sendall(str(result).encode())
        except ConnectionError: pass`;

/** Machines with two volumes behind the proxy. The first has files to move in. */
async function proxiedMachines(count: number, ...options: string[]) {
  const machines = await Machines.make(count);
  const all = Array.from({ length: count }, (_, at) => at);
  const [target, ...ports] = await findFreePorts(1 + count);
  const start = async (at: number): Promise<void> => {
    const proxy = [
      `--proxy=127.0.0.1:${ports[at]}=127.0.0.1:${target}`,
      '--proxy-wait=5m',
      ...options,
    ];
    const flags = ['--volume=a', '--volume=b', '--cut-off=10m', '--stop-timeout=1m', ...proxy];
    await logs(machines.start(at, flags, ['python3', '-c', SERVER, `${target}`]), /proxy listens/);
  };
  const open = async (at: number): Promise<{ socket: Socket; active: number }> => {
    const socket = connect(Number(ports[at]), '127.0.0.1').on('error', () => {});
    const active = Number(String(await once(socket, 'data')));
    return { socket, active };
  };
  mkdirSync(machines.path(0, 'a'));
  for (const at of [0, 1, 2]) writeFileSync(machines.path(0, 'a', `old-${at}`), 'old');
  await Promise.all(all.map(start));
  return Object.assign(machines, {
    restart: start,
    killOthers: (active: number) =>
      Promise.all(all.filter((at) => at !== active).map((at) => machines.kill(at))),
    open,
    ask: async (at: number, code: string) => text((await open(at)).socket.end(code)),
    progress: (at: number) =>
      statSync(machines.path(at, 'progress'), { throwIfNoEntry: false })?.size ?? 0,
  });
}

test('three machines with --gate', async () => {
  await using machines = await proxiedMachines(3, '--gate');

  await step(
    'a stop or move sends the backlog, and a kill keeps the order of volumes',
    async () => {
      const first = await machines.open(0);
      assert.equal(await text(first.socket.end()), 'done');
      machines.programs[first.active]?.signal('SIGTERM');
      assert.equal((await machines.programs[first.active]?.ended())?.code, 0);
      const rows = `len(db.execute('SELECT * FROM t').fetchall())`;
      const count = `result = ${rows}, os.stat('a/last').st_size`;
      assert.equal(await machines.ask((first.active + 1) % 3, count), '(30, 30)');
      const move = `${machines.url((first.active + 1) % 3)}/application/move`;
      const moved = await fetch(move, { method: 'POST' });
      assert.equal(moved.status, 200, await moved.text());
      await machines.restart(first.active);
      assert.equal(await machines.ask(first.active, count), '(60, 60)');

      await machines.ask(0, `append('a/n', 0); append('b/n', 0)`);
      const { socket, active } = await machines.open(0);
      socket.end(`while True:
    db.execute('INSERT INTO t VALUES (1)'); append('a/n'); append('b/n'); append('progress')`);
      await until('writes', () => machines.progress(active) > 40 || null);
      await machines.kill(active);
      const ahead = `result = os.stat('a/n').st_size - os.stat('b/n').st_size`;
      assert.match(await machines.ask((active + 1) % 3, ahead), /^[01]$/);
    },
  );

  await step(
    'without a majority, calls return until the backlog is full, but no answer does',
    async () => {
      const survivor = machines.programs.findIndex((program) => program !== null);
      const { active, socket: first } = await machines.open(survivor);
      await text(first.end(`append('a/file')`));
      const { socket } = await machines.open(active);
      await machines.killOthers(active);
      socket.end(`append('a/file'); client.sendall(b'stored')
for _ in range(40): append('a/file', 2 ** 20); append('progress')`);
      await until('writes', () => machines.progress(active) > 2 || null);
      for (let seen = 0; machines.progress(active) > seen; await delay(500))
        seen = machines.progress(active);
      assert.ok(machines.progress(active) < 10, `${machines.progress(active)} MiB have returned`);
      const metrics = await (await fetch(`${machines.url(active)}/metrics`)).text();
      assert.match(metrics, /^quorlite_proxy_bytes_total\{from="application"\} [1-9]/m);
      assert.equal(socket.bytesRead, 1);
    },
  );
});

test('with fsync, a kill keeps each commit that was answered through the proxy', async () => {
  await using machines = await proxiedMachines(3, '--durability=fsync');
  const { active, socket } = await machines.open(0);
  const insert = `db.execute('INSERT INTO t VALUES (1)'); append('a/log')`;
  await text(socket.end(`db.execute('PRAGMA synchronous = OFF')\nfor _ in range(50): ${insert}`));
  await machines.kill(active);
  const count = `result = len(db.execute('SELECT * FROM t').fetchall()), os.stat('a/log').st_size`;
  assert.equal(await machines.ask((active + 1) % 3, count), '(50, 50)');
});

/** Code that writes to a file without a sync, and leaves it open. */
const WRITE = `os.write(log, b'x')`;

/** Opens that file and writes once. Returns the active machine, after it has lost its majority. */
async function loseMajority(machines: Awaited<ReturnType<typeof proxiedMachines>>) {
  const { active, socket } = await machines.open(0);
  await text(socket.end(`log = os.open('b/log', os.O_CREAT | os.O_WRONLY); ${WRITE}`));
  const { socket: client } = await machines.open(active);
  await machines.killOthers(active);
  return { active, client };
}

test('an answer waits for an unsynced write before it, but not for a waiting call', async () => {
  await using machines = await proxiedMachines(2);
  const { active, client } = await loseMajority(machines);
  client.end(`import threading, time
threading.Thread(target=os.mkdir, args=['a/waits']).start()
time.sleep(0.2); os.statvfs('a'); client.sendall(b'read')
while not os.path.exists('go'): time.sleep(0.01)
${WRITE}; client.sendall(b'stored'); append('progress')`);
  await until('the answer to the read', () => client.bytesRead === 5 || null);
  writeFileSync(machines.path(active, 'go'), '');
  await until('the write', () => machines.progress(active) > 0 || null);
  await delay(500);
  assert.equal(client.bytesRead, 5);
});

test('with --proxy-no-hold, an answer does not wait for an unsynced write', async () => {
  await using machines = await proxiedMachines(2, '--proxy-no-hold');
  const { client } = await loseMajority(machines);
  assert.equal(await text(client.end(WRITE)), 'done');
});
