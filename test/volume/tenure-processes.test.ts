// Tier: long

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';

import { MAIN } from '../cluster/program.ts';
import { Machines } from '../cluster/run/machines.ts';
import { createVolumes, volumeCommand } from './attached-machines.ts';
import { FakeKubelet } from './kubelet.ts';
import { CGROUPS, OwnCgroups } from './own-cgroups.ts';
import {
  holds,
  listed,
  logs,
  nextStart,
  processTests,
  sh,
  startContainer,
  VOLUME,
} from './volume-test.ts';

const test = processTests(import.meta.filename, 'unshare -T runuser -u nobody true');
const cgroupTest = processTests(import.meta.filename, `perl -v; ${CGROUPS}`);

const QUORLITE = `'${process.execPath}' '${MAIN}'`;

/** Eight writers acknowledge files, whatever `close` returns. Each pauses in its 26th file. */
const CARELESS = `open(ACKS, ">>", "in/acknowledged"); fork; fork; fork;
  for ($n = 0; open(FILE, ">", "in/data/$$-$n"); $n++) {
    mkdir("in/paused-$$"), select(undef, undef, undef, 0.02) while $n == 25 && !-e "in/go";
    syswrite(FILE, "text") or last;
    close(FILE);
    syswrite(ACKS, "$$-$n\\n");
  }`;

/** Leaves two `sleep SECONDS` behind, without their mark, parent and session. */
function workers(seconds: number): string {
  return `{ runuser -u nobody -- setsid -f sleep ${seconds}
    su -c 'setsid -f unshare -u sleep ${seconds}'; } >/dev/null 2>&1
    until test $(pgrep -cfx 'sleep ${seconds}') -ge 2; do sleep 0.05; done`;
}

async function countOf(line: string): Promise<number> {
  return Number(await sh('/', `pgrep -cfx '${line}' || true`));
}

test('workers behind su end with their command of volume mount, or with its mount', async () => {
  await using machines = await Machines.make(1);
  const node = machines.start(0, [], null);
  await createVolumes(machines, ['shop']);
  const mount = (script: string) =>
    volumeCommand(machines, 0, ['mount', 'shop', 'shop', '--', 'sh', '-c', script]);
  await using server = mount(`${workers(800)}; echo started; exec sleep 600`);
  await server.prints(/started/);
  const { stderr } = await mount(workers(700)).ended();
  assert.equal(await countOf('sleep 700'), 0);
  assert.equal(await countOf('sleep 800'), 2);
  assert.match(stderr, /not below the command.*\d+ \(sleep\), \d+ \(sleep\)/);

  const home = machines.path(0);
  const reader = await sh(home, 'exec 3>>shop/a; tail -f /dev/null >/dev/null 2>&1 & echo $!');
  // Only the mount's watchdog is left to find the workers.
  await sh('/', `kill -STOP ${server.pid}; kill -9 -$(pgrep -P ${server.pid} -f 'keeper$')`);
  node.signal('SIGKILL');
  await holds('/', '! pgrep -r S,T -x sleep');
  await logs(node, /\(sleep\).*remaining processes of a term/);
  await logs(node, new RegExp(`"${reader} \\(tail\\)".*old data`));
  assert.equal(await countOf('tail -f /dev/null'), 1);
  server.signal('SIGKILL');
});

test('workers behind su end with the instance, and exec names those of its job', async () => {
  await using machines = await Machines.make(1);
  const first = `test -e once || { touch once; ${workers(700)}; }; echo started; exec sleep 600`;
  const node = machines.start(0, VOLUME, ['sh', '-c', first]);
  await nextStart(machines);
  const exec = async (script: string) =>
    (await machines.exec(0, ['--', 'sh', '-c', script]).ended()).stderr;
  const told = await exec(workers(800));
  const pids = (await sh('/', "pgrep -fx 'sleep 800'")).split('\n');
  await exec(workers(900));
  await sh('/', "kill $(pgrep -fx 'sleep 900')");
  await holds('/', "! pgrep -fx 'sleep 900'");
  assert.equal(await exec('true'), '');
  assert.equal(await sh(machines.path(0), `ulimit -m 9000000; ${QUORLITE} exec -- true 2>&1`), '');
  await holds('/', "test $(pgrep -cfx 'sleep 2147483647') -le 1");

  await fetch(`${machines.url(0)}/application/restart`, { method: 'POST' });
  await nextStart(machines);
  assert.equal(await countOf('sleep (700|800)'), 0);
  await holds('/', "! pgrep -fx 'sleep 2147483647'");
  assert.deepEqual(told.match(/\d+(?= \(sleep\))/g), pids);
  await logs(node, new RegExp(`"count":4,.*\\b${pids[0]} \\(sleep\\).*not below the command`));
});

cgroupTest("a careless writer loses no file when the node's cgroup is killed", async () => {
  await using machines = await Machines.make(1);
  await using cgroups = await OwnCgroups.make();
  const home = machines.path(0);
  const start = async (): Promise<void> => {
    await sh(home, 'rm -f up');
    const command = "sh -c 'echo $PPID > up; exec sleep 600'";
    await cgroups.start(home, `${QUORLITE} run --volume data -- ${command}`);
    await holds(home, 'test -s up');
  };
  writeFileSync(`${home}/careless`, CARELESS);
  await start();
  startContainer(home, '--rbind .', 'exec perl in/careless');
  await holds(home, 'test $(ls -d paused-* | wc -l) = 8');
  await sh(home, 'kill -STOP $(cat up); touch go');
  // On a slow machine, the watchdog pauses the writers before they call `close`.
  await holds(home, "! ps -C perl -o state=,wchan:40= | grep -vE '^T|request_wait|fuse'");
  await cgroups.killNode();
  await holds(home, "! pgrep -fx 'perl in/careless'");
  await cgroups.empty();
  const log = await sh(home, 'cat log');

  await start();
  const lost = 'while read -r name; do test -s data/$name || echo; done < acknowledged | wc -l';
  assert.match(await sh(home, `echo $(${lost}) of $(wc -l < acknowledged) lost`), /^0 of/);
  assert.match(log, /\(perl\).*not below the command/);
  assert.equal(await sh(cgroups.root, 'echo */'), 'node/ quorlite-watchdogs/ view/');
  await cgroups.killNode();
  await cgroups.empty();
  await sh(home, 'while umount -l data; do :; done');

  const readOnly = `unshare -m sh -c 'mount -o remount,bind,ro ${cgroups.root}/view; exec "$@"' sh`;
  await cgroups.start(home, `${readOnly} ${QUORLITE} doctor node --volume data`);
  await cgroups.empty();
  assert.match(await sh(home, 'cat log'), /warning +watchdog .*read-only.*\n.*KillMode=process/);
});

cgroupTest('a watchdog that cannot leave the cgroup is a problem until one can', async () => {
  await using machines = await Machines.make(1);
  await using cgroups = await OwnCgroups.make();
  const home = machines.path(0);
  const url = machines.url(0);
  await sh(cgroups.root, 'mkdir view; echo 2 > cgroup.max.descendants');
  const node = `${QUORLITE} run --http ${new URL(url).host} --volume data`;
  await cgroups.start(home, `${node} -- sh -c 'touch up; exec sleep 600'`);
  await holds(home, 'rm up');
  const [{ message }] = await listed(machines, 'watchdog-cgroup');
  assert.match(message, /quorlite-watchdogs.*may acknowledge lost writes/);
  await sh(cgroups.root, 'echo max > cgroup.max.descendants');
  await sh(home, `${QUORLITE} app restart --url ${url}`);
  await holds(home, 'rm up');
  await listed(machines, 'watchdog-cgroup', 0);
  await cgroups.killNode();
  await cgroups.empty();
  await sh(home, 'while umount -l data; do :; done');
});

cgroupTest('the CSI driver reports a move that fails, before it has any mount', async () => {
  await using machines = await Machines.make(1);
  await using cgroups = await OwnCgroups.make();
  const kubelet = new FakeKubelet(`${machines.path(0)}/kubelet`);
  await sh(cgroups.root, 'mkdir view; echo 2 > cgroup.max.descendants');
  const node = `${QUORLITE} serve --http ${new URL(machines.url(0)).host}`;
  await cgroups.start(machines.path(0), `${node} ${kubelet.flags.join(' ')}`);
  await kubelet.register();
  await listed(machines, 'csi-setup');
  const [{ message }] = await listed(machines, 'csi-cgroup');
  assert.match(message, /quorlite-watchdogs.*may acknowledge lost writes/);
});
