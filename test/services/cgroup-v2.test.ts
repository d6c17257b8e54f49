// Tier: service

// Runs the image of `npm run build:image` under a kubelet on cgroup v2, in a virtual machine.
// cgroup-v2/rounds.sh has the steps. It needs root, and `platforms-install`.

import fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { layerOf, tarOf, writeImageArchive } from '../../scripts/release/oci.ts';
import { ROOT } from '../../scripts/root.ts';
import { WATCHDOG_CGROUP } from '../../src/process/cgroup-moves.ts';
import { sh } from '../volume/volume-test.ts';
import { guestFiles, PAUSE_IMAGE } from './cgroup-v2/guest-files.ts';
import { boot, copySystem, QEMU_WITH_SYSTEMD } from './virtual-machine.ts';

const IMAGE = process.env['DRIVER_IMAGE'] ?? join(ROOT, 'build/oci/quorlite-image-x64.tar');

const CONTAINER =
  'kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podID.slice/cri-containerd-ID.scope';

/** The writers are killed in `close`, so none acknowledges its 26th file. */
const SAFE = {
  node: CONTAINER,
  watchdog: WATCHDOG_CGROUP,
  holder: WATCHDOG_CGROUP,
  problems: '',
  stored: '100',
  failed: '',
  lost: '',
};

const ROUNDS = {
  // The kernel refuses the moves. That the same steps then lose files shows that they can tell.
  control: {
    node: CONTAINER,
    watchdog: 'container',
    holder: 'container',
    problems: 'csi-cgroup watchdog-cgroup',
    stored: '104',
    failed: '4 close 4 open',
    lost: 'control-a-25 control-b-25 control-c-25 control-d-25',
  },
  kill: SAFE,
  memory: SAFE,
};

test("a kill of the driver's container loses files only with the watchdog in it", async (t) => {
  const [{ RepoTags: names }] = JSON.parse(await sh('.', `tar -xOf '${IMAGE}' manifest.json`));
  using folder = await copySystem('kubelet', guestFiles(names[0], Object.keys(ROUNDS)));
  fs.copyFileSync(IMAGE, join(folder.path, 'system/test/quorlite.tar'));
  await addPauseImage(folder.path);
  await sh(folder.path, 'mkfs.ext4 -q -d system disk 8G');
  const facts = Object.entries(ROUNDS).flatMap(([round, expected]) =>
    Object.entries(expected).map(([name, value]) => [`${round}-${name}`, value]),
  );
  const version = await boot(folder.path, QEMU_WITH_SYSTEMD, {
    lacking: '',
    cgroups: 'cgroup2',
    ...Object.fromEntries(facts),
    event: 'oom_group_kill',
  });
  t.diagnostic(`Linux ${version}`);
});

async function addPauseImage(folder: string): Promise<void> {
  await sh(folder, 'mkdir pause; cp system/usr/bin/catatonit pause');
  const layers = [layerOf(tarOf(join(folder, 'pause')), false)];
  const image = { architecture: 'amd64', config: { Entrypoint: ['/catatonit', '-P'] }, layers };
  writeImageArchive(join(folder, 'system/test/pause.tar'), PAUSE_IMAGE, [image]);
}
