// The tests read a made-up /proc, and signal no process.

import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { type Mock, test } from 'node:test';

import {
  DISK,
  fakeProc,
  MACHINE,
  MARK,
  NODE,
  OTHER_MARK,
  type Processes,
  SCOPE,
  VOLUME,
} from './fake-proc.suite.ts';
import { ANCHOR_TAG } from './mark.ts';
import { InstanceMembers } from './members.ts';
import { COVER_SOURCE } from './mount-sources.ts';
import { containerKeyOf, parseMountTable } from './mount-table.ts';
import { writingContainersFile } from './writing-containers.ts';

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
  assert.deepEqual(await namesOf(new InstanceMembers({ ...SCOPE, volumes })), [
    'app',
    'reader',
    'writer',
  ]);
});

test("search() tells a sandbox's own bind from a copy of the machine's mounts", async (t) => {
  using scratch = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-members-`);
  const sandbox = (point: string) => ({
    hasOwnPids: true,
    mounts: [`10 9 8:1 / / rw ${DISK}`, `11 10 0:50 / ${point} rw ${VOLUME}`],
  });
  const bind = `3 1 0:50 / /mnt/bind rw ${VOLUME}`;
  const cover = `4 1 0:51 / /mnt/covered ro - tmpfs ${COVER_SOURCE} ro`;
  fakeProc(t, {
    init: { mounts: [...MACHINE, bind, cover] },
    given: sandbox('/data'),
    service: { ...sandbox('/data'), hasOwnPids: false },
    copied: sandbox('/mnt/bind'),
    covered: sandbox('/mnt/covered'),
    ended: { hasOwnPids: true, mounts: [] },
  });
  const volumes = [{ path: '/srv/data', scratch: scratch.path }];
  assert.deepEqual(await namesOf(new InstanceMembers({ ...SCOPE, volumes })), ['given']);
});

test("search() reads the machine's mounts once, and not for each of its processes", async (t) => {
  using scratch = fs.mkdtempDisposableSync(`${tmpdir()}/quorlite-members-`);
  const inPod = { mounts: ['20 9 0:61 / / rw - overlay overlay rw'] };
  const app = {
    mounts: ['10 9 0:60 / / rw - overlay overlay rw', `11 10 0:50 / /data rw ${VOLUME}`],
  };
  const pidOf = fakeProc(t, { self: inPod, mount: inPod, kubelet: {}, app });
  const { mock } = fs.readFileSync as Mock<typeof fs.readFileSync>;
  const volumes = [{ path: '/srv/data', scratch: scratch.path }];
  assert.deepEqual(await namesOf(new InstanceMembers({ ...SCOPE, volumes })), ['app']);
  assert.deepEqual(
    mock.calls.map((call) => String(call.arguments[0])).filter((one) => one.endsWith('mountinfo')),
    ['self', 1, pidOf('app')].map((pid) => `/proc/${pid}/mountinfo`),
  );
});

test('remaining() searches again before it reports that no member is left', async (t) => {
  const processes: Processes = { first: {}, daemon: { mark: MARK } };
  const pidOf = fakeProc(t, processes);
  const members = new InstanceMembers({ ...SCOPE, first: pidOf('first') });
  const remaining = async () => (await members.remaining()).map(({ name }) => name);
  assert.deepEqual(await remaining(), ['first']);
  processes['first'] = { state: 'Z' };
  assert.deepEqual(await remaining(), ['daemon']);
});

test("search() finds the namespaces of its own anchors, also after an anchor's end", async (t) => {
  const anchor = { mark: MARK, tag: ANCHOR_TAG };
  const processes: Processes = {
    anchor: { ...anchor, time: 'time:[2]' },
    worker: { time: 'time:[2]' },
    otherAnchor: { ...anchor, mark: OTHER_MARK, time: 'time:[3]' },
    otherWorker: { time: 'time:[3]' },
    withoutRoot: { ...anchor, uid: 1000, time: 'time:[3]' },
    onMachine: anchor,
    bystander: {},
  };
  fakeProc(t, processes);
  const members = new InstanceMembers(SCOPE);
  assert.deepEqual(await namesOf(members), ['worker', 'withoutRoot']);
  processes['anchor'] = { time: 'time:[2]' };
  assert.deepEqual(await namesOf(members), ['anchor', 'worker', 'withoutRoot']);
});
