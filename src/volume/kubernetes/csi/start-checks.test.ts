import assert from 'node:assert/strict';
import { test } from 'node:test';

import { type MountEntry, parseMountTable } from '../../../process/mount-table.ts';
import { type DriverSurroundings, obstacleIn } from './start-checks.ts';

const MACHINE = parseMountTable('1 1 8:1 / / rw,relatime shared:1 - ext4 /dev/sda rw');

function containerWith(propagation: string): MountEntry[] {
  return parseMountTable(
    '10 9 0:9 / / rw shared:9 - overlay overlay rw\n' +
      `11 10 8:1 /kubelet /kubelet rw,relatime ${propagation} - ext4 /dev/sda rw`,
  );
}

const POD: DriverSurroundings = {
  kubelet: { root: '/kubelet', pods: '/kubelet/pods' },
  hasKubeletFolders: true,
  isRoot: true,
  hasFuse: true,
  isInPod: true,
  ownMounts: containerWith('shared:1'),
  initMounts: MACHINE,
};

const OBSTACLES: [name: string, change: Partial<DriverSurroundings>, remedy: RegExp][] = [
  ['another user', { isRoot: false }, /runAsUser: 0/],
  ['no FUSE', { hasFuse: false }, /modprobe fuse/],
  ['a wrong folder', { hasKubeletFolders: false }, /--kubelet-dir/],
  ['its own process ids', { initMounts: POD.ownMounts }, /Set hostPID: true/],
  ['HostToContainer', { ownMounts: containerWith('master:1') }, /Bidirectional/],
  [
    'a folder that only it shares',
    { ownMounts: containerWith('shared:7 master:1') },
    /Bidirectional/,
  ],
];

test('obstacleIn() accepts the pod of the manifest, and a service of the machine', () => {
  assert.equal(obstacleIn(POD), null);
  assert.equal(obstacleIn({ ...POD, isInPod: false, ownMounts: MACHINE }), null);
});

for (const [name, change, remedy] of OBSTACLES)
  test(`obstacleIn() refuses a pod with ${name}`, () => {
    assert.match(String(obstacleIn({ ...POD, ...change })), remedy);
  });
