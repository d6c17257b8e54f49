// The tests read a made-up /proc, and signal no process.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { test, type TestContext } from 'node:test';

import { InstanceMembers, type InstanceScope } from './members.ts';
import { containerKeyOf, parseMountTable } from './mount-table.ts';
import { writingContainersFile } from './writing-containers.ts';

const NODE = '7111111111';
const MARK = `${NODE}000000001`;
const OTHER_MARK = `${NODE}000000002`;
const SCOPE: InstanceScope = { mark: MARK, first: null, namespace: null, volumes: [] };

const VOLUME = `- fuse.quorlite quorlite:data:${MARK} rw`;
const DISK = '- ext4 /dev/sda1 rw';
const MACHINE = [`1 0 8:1 / / rw ${DISK}`, `2 1 0:50 / /srv/data rw ${VOLUME}`];

/** A process names its parent and its session's leader. `self` is the one that searches. */
const ORDINARY = {
  parent: 'init',
  session: 'init',
  state: 'S',
  threads: 1,
  mark: 'unlimited',
  uts: 'uts:[1]',
  mounts: MACHINE,
  hasOwnPids: false,
};

type Processes = Record<string, Partial<typeof ORDINARY>>;

/** Replaces /proc for one test. Later changes of a process show there. */
function fakeProc(t: TestContext, processes: Processes) {
  const names = [...new Set(['init', 'self', ...Object.keys(processes)])];
  const pidOf = (name: string) => (name === 'init' ? 1 : process.pid + names.indexOf(name) - 1);
  const read = (path: string): string => {
    const [, id, file] = /^\/proc\/(\w+)\/(.*)/.exec(path) ?? [];
    const name = names.find((one) => one === id || pidOf(one) === Number(id)) ?? assert.fail(path);
    const one = { ...ORDINARY, ...processes[name] };
    if (file === 'limits') return `Max file locks            ${one.mark}  unlimited  locks\n`;
    if (file === 'mountinfo') return one.mounts.join('\n');
    if (file === 'ns/uts') return one.uts;
    return (
      `Name:\t${name}\nState:\t${one.state}\nPPid:\t${name === 'init' ? 0 : pidOf(one.parent)}\n` +
      `NSpid:\t${id}${one.hasOwnPids ? '\t1' : ''}\nNSsid:\t${pidOf(one.session)}\n` +
      `Threads:\t${one.threads}\n`
    );
  };
  const { readdirSync, readFileSync } = fs;
  t.mock.method(fs, 'readdirSync', (path: string, options: null) =>
    path === '/proc' ? names.map((name) => String(pidOf(name))) : readdirSync(path, options),
  );
  t.mock.method(fs, 'readFileSync', (path: fs.PathLike, options: null) =>
    String(path).startsWith('/proc/') ? read(String(path)) : readFileSync(path, options),
  );
  t.mock.method(fs.promises, 'readlink', (path: string) => Promise.resolve(read(path)));
  return pidOf;
}

async function namesOf(members: InstanceMembers): Promise<string[]> {
  return (await members.search()).map(({ name }) => name);
}

test('search() finds marked processes with their children and sessions', async (t) => {
  fakeProc(t, {
    marked: { mark: MARK },
    child: { parent: 'marked' },
    orphan: { session: 'child' },
    sibling: { mark: OTHER_MARK },
    foreign: { mark: '7222222222000000001' },
    bystander: {},
  });
  const own = ['marked', 'child', 'orphan'];
  assert.deepEqual(await namesOf(new InstanceMembers(SCOPE)), own);
  assert.deepEqual(await namesOf(new InstanceMembers({ ...SCOPE, mark: NODE })), [
    ...own,
    'sibling',
  ]);
});

test('search() spares its own process and its ancestors', async (t) => {
  fakeProc(t, { job: { mark: MARK }, self: { parent: 'job', mark: MARK }, app: { mark: MARK } });
  assert.deepEqual(await namesOf(new InstanceMembers(SCOPE)), ['app']);
});

test('search() takes a process for ended only when all its threads are', async (t) => {
  const zombie = { mark: MARK, state: 'Z' };
  fakeProc(t, { zombie, threaded: { ...zombie, threads: 2 } });
  assert.deepEqual(await namesOf(new InstanceMembers(SCOPE)), ['threaded']);
});

test("search() finds processes by their namespace, but not the mount's session", async (t) => {
  const uts = 'uts:[2]';
  const pidOf = fakeProc(t, { mount: { uts, session: 'mount' }, su: { uts }, bystander: {} });
  const namespace = { name: uts, owner: pidOf('mount') };
  assert.deepEqual(await namesOf(new InstanceMembers({ ...SCOPE, namespace })), ['su']);
});

test('a member stays one when its parent ends, but a reused id does not', async (t) => {
  const processes: Processes = { first: {}, daemon: { parent: 'first' } };
  const pidOf = fakeProc(t, processes);
  const members = new InstanceMembers({ ...SCOPE, first: pidOf('first') });
  assert.deepEqual(await namesOf(members), ['first', 'daemon']);
  processes['first'] = { state: 'Z' };
  processes['daemon'] = { parent: 'init' };
  assert.deepEqual(await namesOf(members), ['daemon']);
  processes['first'] = {};
  assert.deepEqual(await namesOf(members), ['daemon']);
});

test('search() finds the containers that were given the volume, and no bystander', async (t) => {
  using scratch = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-members-`);
  const container = (name: string, ...binds: string[]) => ({
    hasOwnPids: true,
    mounts: [`10 9 0:60 / / rw - overlay overlay upperdir=/${name}`, ...binds],
  });
  const bind = `11 10 0:50 / /data rw ${VOLUME}`;
  const parent = [`11 10 8:1 /srv /srv rw ${DISK}`, `12 11 0:50 / /srv/data rw ${VOLUME}`];
  const root = [`11 10 8:1 / /host rw ${DISK}`, `12 11 0:50 / /host/srv/data rw ${VOLUME}`];
  const copy = [`10 9 8:1 / / rw ${DISK}`, `11 10 0:50 / /srv/data rw ${VOLUME}`];
  const writer = container('writer', ...parent);
  const monitor = container('monitor', ...root);
  const keys = [writer, monitor].map(({ mounts }) =>
    containerKeyOf(parseMountTable(mounts.join('\n'))),
  );
  fs.writeFileSync(writingContainersFile(scratch.path), keys.join('\n'));
  fakeProc(t, {
    app: container('app', bind),
    reader: container('reader', bind.replace(' rw ', ' ro ')),
    successor: container('successor', bind.replace(MARK, OTHER_MARK)),
    writer,
    backup: container('backup', ...parent),
    monitor,
    service: { mounts: copy },
    sandbox: { mounts: copy, hasOwnPids: true },
    shell: {},
  });
  const volumes = [{ path: '/srv/data', scratch: scratch.path }];
  assert.deepEqual(await namesOf(new InstanceMembers({ ...SCOPE, volumes })), ['app', 'writer']);
});
