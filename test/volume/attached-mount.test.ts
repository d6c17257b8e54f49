// Tier: long

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';

import { isMounted } from '../../src/volume/mount/mounts.ts';
import { poll } from '../cluster/poll.ts';
import { MAIN, type Program, runProgram } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, volumeCommand } from './attached-machines.ts';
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
  step,
  VOLUME,
} from './volume-test.ts';

const test = processTests(import.meta.filename, `script -V; ${NOBODY} unshare -Urm true`);

const QUORLITE = `'${process.execPath}' '${MAIN}'`;
const STAY = 'echo started; exec sleep 600';
const DAEMON = '(env -i setsid sleep 700 >/dev/null 2>&1 &)';

async function startCluster(count: number, volumes: readonly string[]): Promise<Machines> {
  const machines = await Machines.make(count);
  for (let at = 0; at < count; at++) machines.start(at, [], null);
  await createVolumes(machines, volumes, { exclude: ['cache/**'] });
  return machines;
}

/** Returns a function that starts `volume mount` on a machine, with a script as its command. */
function mounterOf(machines: Machines, at: number): (words: string[], script?: string) => Program {
  return (words, script) =>
    volumeCommand(machines, at, [
      'mount',
      ...words,
      ...(script === undefined ? [] : ['--', 'sh', '-c', script]),
    ]);
}

async function started(program: Program): Promise<Program> {
  await program.prints(/started/);
  return program;
}

async function endsWith(program: Program, expected: number, output: RegExp): Promise<void> {
  const { code, stdout, stderr } = await program.ended();
  assert.match(stdout + stderr, output);
  assert.equal(code, expected, stderr);
}

function daemonsAre(count: number): Promise<unknown> {
  return holds('/', `test $(pgrep -cfx 'sleep 700') = ${count}`);
}

test('one machine with serve', async () => {
  await using machines = await Machines.make(1);
  const node = machines.start(0, ['--log-file-calls'], null);
  await createVolumes(machines, ['shop'], { exclude: ['cache/**'] });
  const mount = mounterOf(machines, 0);

  await step('the users of one machine share a mount, and each ends by itself', async () => {
    const home = machines.path(0);
    const traps = "trap 'echo reloaded' HUP; trap 'echo bye > my\\ web/last; exit 3' QUIT";
    const web = mount(
      ['shop', 'my web', '--stop-signal=quit'],
      `${traps}; ${DAEMON}; echo started; while :; do sleep 0.1; done`,
    );
    const worker = mount(['shop', 'worker', '--wait'], `${DAEMON}; ${STAY}`);
    await Promise.all([web, worker].map(started));
    await endsWith(
      mount(['shop', 'my web'], `${DAEMON}; echo job > my\\ web/a; cat worker/a; exit 9`),
      9,
      /^job\n(?:quorlite: Ending processes .*\n)*$/,
    );
    await daemonsAre(2);
    web.signal('SIGHUP');
    await web.prints(/reloaded/);
    web.signal('SIGTERM');
    await endsWith(web, 3, /reloaded\nquorlite: Ending processes .*: \d+ \(sleep\)\n$/);
    await daemonsAre(1);
    await assert.rejects(sh(home, 'touch my\\ web/lost'), /Read-only/);
    assert.equal(await sh(home, 'cat worker/last'), 'bye');
    await endsWith(volumeCommand(machines, 0, ['unmount', 'worker']), 1, /a command .* uses it/);
    worker.signal('SIGKILL');
    await daemonsAre(0);
    await logs(machines.programs[0], /Unmounted a volume/);

    await endsWith(mount(['shop', 'plain']), 0, /^Mounted the volume shop at/);
    await assert.rejects(
      sh(home, `exec 7>plain/open; ${QUORLITE} volume unmount plain; :`),
      /plain\/open open for writing/,
    );
    assert.equal(
      await sh(home, `cat plain/a; ${QUORLITE} volume unmount plain >&2; rmdir plain`),
      'job',
    );
  });

  await step(
    'serve logs the calls on an attached volume, and its status warns of host names',
    async () => {
      await started(mount(['shop', 'shop'], `mkdir shop/größe@$(uname -n); ${STAY}`));
      await logs(node, /"volume":"shop","call":.*größe@/);
      await logs(node, /contains this machine's host name/);
      const status = volumeCommand(machines, 0, ['status', '--url', machines.url(0)]);
      await endsWith(status, 0, /größe@\S+ has the host name.* container with a fixed/);
      const doctor = await runProgram(['doctor', 'cluster', '--url', machines.url(0)]);
      assert.match(doctor.stdout, /A file of the volume shop has the host name/);
    },
  );
});

test('a node of run mounts beside its application, and refuses unfit folders', async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const mount = mounterOf(machines, 0);
  await endsWith(mount(['shop', 'shop']), 1, /no node uses/);
  machines.start(0, VOLUME, IDLE);
  await nextStart(machines);
  await createVolumes(machines, ['shop', 'wiki']);
  const shop = await started(mount(['shop', 'shop'], `mkdir shop/in; ${STAY}`));
  await sh(home, 'mkdir full; touch full/mine; ln -s shop/in link');
  for (const [volume, folder, reason] of [
    ['wiki', 'full', /has files, which the volume would hide/],
    ['wiki', 'full/mine', /must be a folder/],
    ['wiki', 'shop', /in use for the volume shop/],
    ['wiki', 'link', /is in a volume/],
    ['wiki', 'data', /quorlite run/],
    ['wiki', 'quorlite-data/in', /data directory/],
    ['wkii', 'wiki', /wkii/],
  ] as const)
    await endsWith(mount([volume, folder, '--wait'], 'true'), 1, reason);
  await assert.rejects(sh(home, 'touch wiki/lost'), /Read-only/);
  await assert.rejects(
    sh(home, `unshare -m ${QUORLITE} volume mount shop other`),
    /mount namespace/,
  );
  await assert.rejects(
    sh(home, `unshare -m ${QUORLITE} volume mount shop wiki`),
    /mount namespace/,
  );
  // The next instance makes the node search its working directory, which now has a mount.
  await fetch(`${machines.url(0)}/application/restart`, { method: 'POST' });
  await nextStart(machines);
  const at = new Date().toISOString();
  const wiki = await started(mount(['wiki', 'wiki'], `touch wiki/mistake; ${STAY}`));
  await endsWith(
    volumeCommand(machines, 0, ['restore', '--volume=wiki', '--at', at, '--url', machines.url(0)]),
    0,
    /wiki/,
  );
  await endsWith(wiki, 75, /lost the volume wiki/);
  const inTerminal = `${QUORLITE} volume mount wiki wiki -- sh -c 'ls -am wiki > /dev/tty'`;
  assert.equal(await sh(home, `script -qec "${inTerminal}" /dev/null`), '., ..');
  await sh(home, 'touch shop/in/alive; umount -l shop');
  await endsWith(shop, 75, /shop was unmounted/);
});

test('a waiting machine takes over after a kill, a stop, or by force', async () => {
  await using machines = await startCluster(3, ['shop', 'wiki']);
  const home = machines.path(0);
  const first = mounterOf(machines, 0);
  const second = mounterOf(machines, 1);
  const daemon = `runuser -s /bin/sh nobody -c '${DAEMON}'`;
  const files = 'echo one > shop/a; mkdir shop/cache; echo local > shop/cache/b';
  const killed = await started(first(['shop', 'shop'], `${files}; ${daemon}; ${STAY}`));
  const forced = second(['shop', 'shop', '--wait'], `cat shop/a shop/cache/*; ${STAY}`);
  await logs(forced, /Waiting for the volume.*m0/);
  await endsWith(second(['shop', 'shop'], 'true'), 1, /in use.*m0/);
  await machines.kill(0);
  await endsWith(killed, 75, /the node has stopped/);
  await daemonsAre(0);
  await assert.rejects(sh(home, 'touch shop/lost'), /not connected/);
  assert.equal((await started(forced)).stdout, 'one\nstarted\n');

  const bye = (file: string): string => `trap 'echo bye > ${file}; exit' TERM`;
  const loop = 'while :; do sleep 0.1; done';
  const stopped = first(
    ['shop', 'shop', '--wait', '--force'],
    `${bye('shop/b')}; echo started; ${loop}`,
  );
  const neighbour = await started(second(['wiki', 'wiki'], `${daemon}; ${STAY}`));
  await logs(stopped, /Waiting for the volume: no node/);
  const node = machines.start(0, [], null);
  await started(stopped);
  await endsWith(forced, 75, /lost the volume shop: it was taken by force/);
  await sh(machines.path(1), "touch wiki/alive; pgrep -r S -fx 'sleep 700'");
  await killChildren(machines, 1, 'mount(-process.ts|.js)');
  await endsWith(neighbour, 75, /the process of its mount has ended/);
  await daemonsAre(0);

  startContainer(home, '--bind shop', `${bye('in/c')}; touch in/up; ${loop}`);
  await holds(home, 'test -e shop/up');
  node.signal('SIGTERM');
  await endsWith(stopped, 75, /the node is stopping/);
  await endsWith(node, 0, /Unmounted a volume/);
  await endsWith(second(['shop', 'shop'], 'cat shop/b shop/c'), 0, /^bye\nbye\n$/);
  await assert.rejects(sh(home, 'touch shop/lost'), /Read-only/);
  await sh(home, `${QUORLITE} volume unmount shop; rmdir shop`);
});

test('no waiting call fails: known users are killed, and the calls of others hang', async () => {
  await using machines = await startCluster(2, ['shop', 'wiki']);
  const home = machines.path(0);
  const mount = mounterOf(machines, 0);
  const waiter = (top: string, folder: string): string =>
    `until test -e ${top}/go; do sleep 0.05; done
     mkdir ${top}/${folder}/waits; touch ${top}/returned`;
  const command = await started(
    mount(
      ['shop', 'shop', '--cut-off=10m'],
      `mkdir shop/a; echo started; ${waiter('.', 'shop/a')}`,
    ),
  );
  await endsWith(mount(['wiki', 'wiki', '--cut-off=10m']), 0, /Mounted/);
  startContainer(home, '--rbind .', `mkdir in/shop/b; touch in/up; ${waiter('in', 'shop/b')}`);
  await sh(home, `exec >/dev/null 2>&1; set +e; (${waiter('.', 'wiki')}) & cd shop; sleep 700 &`);
  await holds(home, 'test -e up');
  await machines.kill(1);
  await holds(home, "touch go; test $(pgrep -cf '^mkdir .*waits') = 3");
  // The node's watchdog must end the command even if its own parent cannot.
  command.signal('SIGSTOP');
  await machines.kill(0);
  await holds(home, "! pgrep -f '^mkdir .*shop'");
  command.signal('SIGCONT');
  await endsWith(command, 75, /lost the volume/);
  for (const at of [0, 1]) machines.start(at, [], null);
  await poll('the removal of dead mounts', () => !isMounted(`${home}/wiki`) || null);
  // The sweeps of the dead mounts go on, and must spare the new command.
  await endsWith(mount(['wiki', 'wiki', '--wait'], 'sleep 1; touch wiki/new'), 0, /^/);
  assert.equal(existsSync(`${home}/returned`), false);
  await sh(home, "pgrep -r S -fx 'sleep 700'; kill -9 $(pgrep -fx 'mkdir ./wiki/waits')");
  await holds(home, "test -e returned; ! pgrep -f 'sweeper.[jt]s end$'");
});

test("a node without root mounts only for its own user's commands", async () => {
  await using machines = await Machines.make(1);
  const home = machines.path(0);
  const quorlite = await giveToNobody(machines);
  await sh(home, `${quorlite} serve >log 2>&1 &`);
  await holds(home, 'grep -q serves log');
  await holds(home, `${quorlite} volume create shop`);
  const mount = `${quorlite} volume mount shop shop`;
  assert.equal(await sh(home, `${mount} -- sh -c 'echo 1 > shop/a'; ${mount} -- cat shop/a`), '1');
  await assert.rejects(sh(home, mount), /Start the node as root/);
  await assert.rejects(sh(home, `${NOBODY} touch shop/lost`), /Permission denied/);
});
