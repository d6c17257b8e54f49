import assert from 'node:assert/strict';
import { test } from 'node:test';

import { bypassesIn } from './bypasses.ts';
import { type MountEntry, parseMountTable } from './mount-table.ts';

const SHOP = 'fuse.quorlite quorlite:shop:ours rw';
const DISK = 'ext4 /dev/sda rw';
const TMPFS = 'tmpfs tmpfs rw';
const ID = 'ab'.repeat(32);
const REDIS = '8:1 /var/lib/docker/volumes/redis/_data';

const MACHINE = [
  `1 1 8:1 / / rw - ${DISK}`,
  '2 1 0:2 / /srv/shop ro - tmpfs quorlite-seal ro',
  `3 2 0:3 / /srv/shop rw - ${SHOP}`,
];
const ROOT = '10 9 0:10 / / rw - overlay overlay rw';
const CONTAINER = [ROOT, `11 10 0:3 / /data rw - ${SHOP}`];

function tableOf(lines: readonly string[]): MountEntry[] {
  return parseMountTable(lines.join('\n'));
}

function find(machine: readonly string[], other: readonly string[]): ReturnType<typeof bypassesIn> {
  const views = [machine, other].map((lines, pid) => ({ pid, mounts: tableOf(lines) }));
  return bypassesIn(views, {
    marks: ['ours'],
    machine: tableOf(machine),
    holdsData: (_view, point) => point !== '/empty',
  });
}

/** The further mounts of a container, and each bypass as its path and its hidden path. */
const CASES: [name: string, mounts: string[], expected: string[]][] = [
  ['a tmpfs beneath', [`12 11 0:12 / /data/a\\040b rw - ${TMPFS}`], ['/data/a b=a b']],
  ['a bound file', [`12 11 8:1 /a.db /data/x/a.db rw - ${DISK}`], ['/data/x/a.db=x/a.db']],
  ['a mount over the volume', [`12 11 0:12 / /data rw - ${TMPFS}`], ['/data=']],
  ['a local volume beside', [`12 10 ${REDIS} /data2 rw - ${DISK}`], ['/data2=null']],
  ['a bind with data beside', [`12 10 8:1 /srv/up /up rw - ${DISK}`], ['/up=null']],
  ['a whole disk beside', [`12 10 8:2 / /up rw - ${DISK}`], ['/up=null']],
  ['an empty bind beside', [`12 10 8:1 /srv/up /empty rw - ${DISK}`], []],
  ['a read-only bind beside', [`12 10 8:1 /srv/up /up ro - ${DISK}`], []],
  ['a folder for sockets', [`12 10 0:12 /mysqld /run/mysqld rw - ${TMPFS}`], []],
  ['a network drive', ['12 10 0:12 /up /up rw - nfs4 server:/ rw'], []],
  ['a tmpfs beside', [`12 10 0:12 / /tmp rw - ${TMPFS}`], []],
  ['a read-only bind', [`12 11 ${REDIS} /data/a ro - ${DISK}`], []],
  ['a read-only file system', ['12 11 7:0 / /data/a rw - squashfs loop ro,x'], []],
  ['another volume', ['12 11 0:4 / /data/a rw - fuse.quorlite quorlite:b:other rw'], []],
  ['proc', ['12 11 0:12 / /data/jail/proc rw - proc proc rw'], []],
  ['a socket', [`12 11 0:12 /a.sock /data/a.sock rw - ${TMPFS}`], []],
  ['a mount that the volume hides', [`12 10 ${REDIS} /data/a rw - ${DISK}`], []],
  [
    'a mount beneath a read-only one',
    [`12 11 8:1 /a /data/a ro - ${DISK}`, `13 12 0:13 / /data/a/b rw - ${TMPFS}`],
    ['/data/a/b=a/b'],
  ],
  [
    'a mount that a volume covers',
    [`12 11 0:12 / /data/a rw - ${TMPFS}`, `13 12 0:3 /a /data/a rw - ${SHOP}`],
    [],
  ],
  [
    'a mount in a part of the volume',
    [`12 10 0:3 /sub /in rw - ${SHOP}`, `13 12 0:13 / /in/a rw - ${TMPFS}`],
    ['/in/a=sub/a'],
  ],
  [
    'a mount over a parent',
    [`12 10 0:3 /sub /app/in rw - ${SHOP}`, `13 10 0:13 / /app rw - ${TMPFS}`],
    ['/app/in=sub'],
  ],
  [
    '/etc/hosts',
    [`12 10 0:3 /etc /etc rw - ${SHOP}`, `13 12 8:1 /hosts /etc/hosts rw - ${DISK}`],
    [],
  ],
];

for (const [name, mounts, expected] of CASES)
  test(`bypassesIn() ${expected.length === 0 ? 'ignores' : 'finds'} ${name}`, () => {
    const found = find(MACHINE, [...CONTAINER, ...mounts]);
    assert.deepEqual(
      found.map(({ path, hidden }) => `${path}=${hidden}`),
      expected,
    );
  });

test('bypassesIn() names the container and its anonymous volume', () => {
  const [found] = find(MACHINE, [
    ...CONTAINER,
    `12 11 8:1 /var/lib/docker/volumes/${ID}/_data /data/db rw - ${DISK}`,
    `13 10 8:1 /var/lib/docker/containers/${ID}/hosts /etc/hosts rw - ${DISK}`,
  ]);
  assert.equal(found?.where, 'in the container abababababab');
  assert.match(found.what, /^the anonymous volume abababababab /);
});

test('bypassesIn() reports a mount of the machine once, by its path there', () => {
  const machine = [...MACHINE, `4 3 0:4 / /srv/shop/a rw - ${TMPFS}`];
  const found = find(machine, [...CONTAINER, `12 11 0:4 / /data/a rw - ${TMPFS}`]);
  assert.deepEqual(
    found.map(({ path, where }) => `${path} ${where}`),
    ['/srv/shop/a on this machine'],
  );
});

test('bypassesIn() ignores a sandbox, a monitor, and the container of another mount', () => {
  const sandbox = [
    `10 9 8:1 / / rw - ${DISK}`,
    `11 10 0:3 / /srv/shop rw - ${SHOP}`,
    `12 10 0:12 / /srv rw - ${TMPFS}`,
  ];
  const local = `13 10 ${REDIS} /own rw - ${DISK}`;
  const monitor = [
    ROOT,
    `11 10 8:1 / /host ro - ${DISK}`,
    `12 11 0:3 / /host/srv/shop rw - ${SHOP}`,
    local,
  ];
  const foreign = [...CONTAINER.map((line) => line.replace('ours', 'theirs')), local];
  for (const view of [sandbox, monitor, foreign]) assert.deepEqual(find(MACHINE, view), []);
});

test('bypassesIn() ignores a container until a process has entered its root', () => {
  const runtime = [
    `10 9 8:1 / / rw - ${DISK}`,
    '11 10 0:11 / /merged rw - overlay overlay rw',
    `12 11 0:3 / /merged/data rw - ${SHOP}`,
    `13 12 0:13 / /merged/data/tmp rw - ${TMPFS}`,
    `14 11 ${REDIS} /merged/scratch rw - ${DISK}`,
  ];
  assert.equal(find(MACHINE, runtime).length, 2);
  assert.deepEqual(find(MACHINE, [...runtime, '15 11 0:15 / /merged/proc rw - proc proc rw']), []);
});

test("bypassesIn() ignores the node's own local volume beside a private mount", () => {
  const node = ['1 1 0:10 / / rw - overlay overlay rw', `2 1 ${REDIS} /node rw - ${DISK}`];
  assert.deepEqual(find(node, [...CONTAINER, `12 10 ${REDIS} /node rw - ${DISK}`]), []);
});

test('bypassesIn() reports in a pod only what hides its volume and is no emptyDir', () => {
  // With kind or k3d, kubelet's whole folder is in a volume of Docker.
  const pod = '/var/lib/docker/volumes/kind/_data/lib/kubelet/pods/uid';
  const emptyDir = `${pod}/volumes/kubernetes.io~empty-dir`;
  const found = find(
    [...MACHINE, `4 1 0:14 / ${emptyDir}/memory rw - ${TMPFS}`],
    [
      ...CONTAINER,
      `12 10 8:1 ${pod}/containers/app/1 /dev/termination-log rw - ${DISK}`,
      `13 11 8:1 ${emptyDir}/cache /data/cache rw - ${DISK}`,
      `14 11 0:14 / /data/tmp rw - ${TMPFS}`,
      `15 11 8:1 /var/lib/containerd/containers/${ID}/volumes/1 /data/db rw - ${DISK}`,
    ],
  );
  assert.deepEqual(
    found.map(({ path, where }) => `${path} ${where}`),
    ['/data/db in the pod uid'],
  );
});

test("bypassesIn() finds a pod's hostPath, and ignores the claim of another driver", () => {
  const pod = '/var/lib/kubelet/pods/uid';
  const found = find(
    [...MACHINE, `4 1 8:2 / ${pod}/volumes/kubernetes.io~csi/pv/mount rw - ${DISK}`],
    [
      ...CONTAINER,
      `12 10 8:1 ${pod}/containers/app/1 /last-words rw - ${DISK}`,
      `13 10 8:2 / /claim rw - ${DISK}`,
      `14 10 8:1 /srv/up /up rw - ${DISK}`,
    ],
  );
  assert.deepEqual(
    found.map(({ path }) => path),
    ['/up'],
  );
});

test('bypassesIn() does not take kubelet for a user of the volume', () => {
  const target = `12 11 0:3 / /var/pods/a/volumes/kubernetes.io~csi/pv/mount rw - ${SHOP}`;
  assert.deepEqual(find(MACHINE, [ROOT, `11 10 ${REDIS} /var rw - ${DISK}`, target]), []);
});
