// Tier: long

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';

import { Machines } from '../cluster/run/machines.ts';
import {
  giveToNobody,
  holds,
  IDLE,
  killChildren,
  logs,
  nextStart,
  NOBODY,
  processTests,
  sh,
  startContainer,
  VOLUME,
} from './volume-test.ts';

const test = processTests(import.meta.filename, `busybox true; ${NOBODY} unshare -Urm true`);

/** Each of these leaves a `sleep 700` in another session, without its parent. */
const DAEMON = `(trap '' TERM; env -i setsid sleep 700 >/dev/null 2>&1 &)`;
const DAEMONS = [
  DAEMON,
  `runuser -s /bin/sh nobody -c "${DAEMON}"`,
  `unshare -um sh -c "${DAEMON}"`,
];

const COUNT = "pgrep -cfx 'sleep 700' || true";

/** A command that notes how many daemons of earlier instances it finds, and starts its own. */
function withDaemons(daemons: readonly string[]): string[] {
  const ready = `until test $(${COUNT}) -ge ${daemons.length}; do sleep 0.05; done`;
  return ['sh', '-c', `(${COUNT}) >> found; ${daemons.join('; ')}; ${ready}; ${IDLE[2]}`];
}

async function restart(machines: Machines): Promise<void> {
  const response = await fetch(`${machines.url(0)}/application/restart`, { method: 'POST' });
  assert.equal(response.status, 200, await response.text());
}

test('no daemon outlives its instance, however that ends', async () => {
  await using machines = await Machines.make(1);
  const start = () => machines.start(0, [...VOLUME, '--stop-timeout=500ms'], withDaemons(DAEMONS));
  const node = start();
  await nextStart(machines);
  await restart(machines);
  await nextStart(machines);
  assert.equal(await sh(machines.path(0), 'xargs < found'), '0 0');
  await logs(node, /--stop-timeout.*was killed/);
  for (const victim of ['^sleep 600', 'mount(-process.ts|.js)', 'keeper$|^sleep 600']) {
    await killChildren(machines, 0, victim);
    await nextStart(machines);
  }
  assert.equal(await sh(machines.path(0), 'xargs < found'), '0 0 0 0 0');
  node.signal('SIGSTOP');
  await holds('/', "test $(pgrep -r T -cfx 'sleep 700') = 3");
  await machines.kill(0);
  await holds('/', `test $(${COUNT}) = 0`);
});

test('a node ends the daemons that have outlived it and their keeper', async () => {
  await using machines = await Machines.make(1);
  const node = machines.start(0, [], withDaemons([DAEMON]));
  await nextStart(machines);
  await sh('/', `kill -STOP ${node.pid}; kill -9 $(pgrep -P ${node.pid}) ${node.pid}`);
  await node.ended();
  machines.start(0, [], withDaemons([DAEMON]));
  await nextStart(machines);
  assert.equal(await sh(machines.path(0), 'xargs < found'), '0 0');
});

test('containers with the volume end before their calls fail, and bystanders live on', async () => {
  await using machines = await Machines.make(2);
  for (const at of [0, 1]) machines.start(at, ['--volume=my data', '--cut-off=10m'], IDLE);
  const active = await nextStart(machines);
  const home = machines.path(active);
  const waiter = `mkdir in/my\\ data/a; touch in/up; until test -e in/go; do sleep 0.05; done
    mkdir in/my\\ data/waits; touch in/returned`;
  startContainer(home, '--rbind .', waiter);
  startContainer(home, '--bind my\\ data', 'exec sleep 700');
  startContainer(home, '--bind -o ro my\\ data', 'exec sleep 700');
  startContainer(home, '--rbind .', 'ls in/my\\ data; exec sleep 800');
  startContainer(home, '--rbind /', `touch in/${home}/my\\ data/probe; exec sleep 800`);
  await sh(
    home,
    `exec >/dev/null 2>&1; mkdir second; mount --bind my\\ data second
     unshare -mpf sleep 800 & unshare -m sleep 800 & cd my\\ data; sleep 800 > open &`,
  );
  const bystanders = "pgrep -r S -cfx 'sleep 800'";
  await holds(home, `test $(${bystanders}) = 5; test $(${COUNT}) = 2; test -e up`);
  await machines.kill(1 - active);
  await holds(home, "touch go; pgrep -fx 'mkdir in/my data/waits'");
  await machines.kill(active);
  await holds(home, "! pgrep -f '^sh -c mkdir'");
  assert.equal(existsSync(`${home}/returned`), false);
  await holds(home, `test $(${COUNT}) = 0`);
  assert.equal(await sh(home, bystanders), '5');
});

test('without root, daemons end, later mounts appear, and the folder is sealed', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const quorlite = await giveToNobody(machines);
  writeFileSync(`${home}/app`, `${DAEMON}; exec sleep 600`);
  const pid = await sh(
    home,
    `${quorlite} run --volume data --hostname shop -- sh app >log 2>&1 & echo $!`,
  );
  await holds(home, `test $(${COUNT}) = 1`);
  await sh(home, 'mkdir drive; mount -t tmpfs none drive; echo later > drive/file');
  assert.equal(
    await sh(home, `${quorlite} exec -- sh -c 'hostname; cat drive/file'`),
    'shop\nlater',
  );
  await assert.rejects(sh(home, `${NOBODY} touch data/lost`), /Permission denied/);
  await sh(home, `kill -9 ${pid}`);
  await holds(home, `test $(${COUNT}) = 0`);
});

test('with BusyBox, the command and its jobs get their directory, name and signal', async () => {
  await using machines = await Machines.make(1);
  const machineName = hostname();
  await sh(
    '/',
    `for one in env nsenter unshare mktemp hostname umount mount; do
       mount -o bind "$(command -v busybox)" "$(command -v $one)"; done`,
  );
  const flags = ['--volume=.', '--data=../node', '--hostname=shop', '--stop-signal=quit'];
  const script = "trap 'hostname > stopped; exit' QUIT; echo started; while sleep 0.1; do :; done";
  machines.start(0, flags, ['sh', '-c', script]);
  await nextStart(machines);
  await restart(machines);
  await nextStart(machines);
  const job = machines.exec(0, [
    '--data',
    `${machines.root}/node`,
    '--',
    'sh',
    '-c',
    'cat stopped; hostname',
  ]);
  assert.deepEqual(await job.ended(), { code: 0, stdout: 'shop\nshop\n', stderr: '' });
  assert.equal(hostname(), machineName);
});
