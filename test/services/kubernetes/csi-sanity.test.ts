// Tier: service

// Kubernetes' suite for CSI drivers, and a volume with many files. Neither needs a Kubernetes.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';

import { Machines } from '../../cluster/run/machines.ts';
import { createVolumeFrom, untilReady } from '../../volume/attached-machines.ts';
import { FakeKubelet } from '../../volume/kubelet.ts';
import { holds, processTests, sh } from '../../volume/volume-test.ts';
import { needProgram } from '../programs.ts';
import { installed } from '../volumes/application.ts';

const VERSION = 'v5.6.0';
const GOBIN = installed(`csi-sanity-${VERSION}`);

if (!existsSync(`${GOBIN}/csi-sanity`)) {
  needProgram('go', 'apt-get install golang');
  const source = `github.com/kubernetes-csi/csi-test/v5/cmd/csi-sanity@${VERSION}`;
  execFileSync('go', ['install', source], { env: { ...process.env, GOBIN, CGO_ENABLED: '0' } });
}

const test = processTests(import.meta.filename);

async function startDriver(machines: Machines): Promise<FakeKubelet> {
  await sh('/', 'mount -t tmpfs none /mnt');
  const kubelet = new FakeKubelet('/mnt/kubelet');
  machines.start(0, kubelet.flags, null);
  await kubelet.register();
  await untilReady(machines, 0);
  return kubelet;
}

test('csi-sanity passes', async () => {
  await using machines = await Machines.make(1);
  const { root, socket } = await startDriver(machines);
  const output = await sh(
    root,
    `'${GOBIN}/csi-sanity' --ginkgo.no-color --csi.endpoint unix://${socket} \
       --csi.mountdir ${root}/pods/sanity --csi.stagingdir ${root}/staging 2>&1 || true`,
  );
  assert.match(output, /SUCCESS! -- 38 Passed \| 0 Failed/, output);
});

test('fsGroup reaches 10,000 files, also after an interruption', async () => {
  await using machines = await Machines.make(1);
  const kubelet = await startDriver(machines);
  await sh('/mnt', 'mkdir -p files/{1..100}; touch files/{1..100}/{1..100}; chmod 2775 files');
  await createVolumeFrom(machines, 'shop', '/mnt/files');
  const folder = await kubelet.publish('observer');
  const interrupted = assert.rejects(
    kubelet.publish('pod', { volume_mount_group: '7' }),
    /ABORTED/,
  );
  await holds(folder, 'test -n "$(find . -gid 7 -print -quit)"');
  await kubelet.ask('NodeUnpublishVolume', 'pod');
  await interrupted;
  assert.equal(await sh(folder, 'stat -c %g:%a .'), '0:775');

  for (let isDone = false; !isDone;)
    isDone = await kubelet
      .publish('pod', { volume_mount_group: '7' })
      .then(Boolean, (error: unknown) => {
        assert.match(String(error), /UNAVAILABLE.*fsGroup 7/);
        return false;
      });
  assert.equal(await sh(folder, 'find . -gid 7 -perm -660 | wc -l'), '10101');
});
