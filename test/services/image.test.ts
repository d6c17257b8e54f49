// Tier: service

// The archives of `npm run build:image`. It needs x64, and the emulator of `platforms-install`.
// The tests in `kubernetes` run the image for x64 under containerd.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, readFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';

import { PROCESSORS } from '../../scripts/release/processors.ts';
import { ROOT } from '../../scripts/root.ts';
import { isolatedTest, run } from '../fault/isolated.ts';
import { PROGRAM_CHECKS } from '../platforms/system-uses.ts';
import { MOUNTS } from '../volume/volume-test.ts';
import { needProgram } from './programs.ts';

needProgram('skopeo', 'test/services/platforms-install');

const ARCHIVES = join(ROOT, 'build/oci');
const QEMU = join(homedir(), '.cache/quorlite/platforms/emulator/usr/bin/qemu-aarch64-static');

/** These programs are for systemd, the script `install`, or a node without root. */
const LEFT_OUT = /ctl$|^systemd-|add$|^fusermount3$/;

/** Runs the script $1 with the folder $0 as its root, and with the image's variables. */
const ENTER = `mount --bind "$0" "$0"
cd "$0"
touch dev/null dev/fuse qemu
for device in dev/null dev/fuse; do mount --bind /$device $device; done
ln -sfn /proc/self/fd/0 dev/stdin
mount --bind '${QEMU}' qemu
mount -t proc proc proc
mkdir -p mnt srv
mount --bind ../common srv
exec chroot . $2 /usr/bin/sh -ec "cd /srv; $1"`;

const VOLUME = `quorlite run --data node --volume data --cut-off 5m -- \\
  sh -c 'echo written on x64 > data/note'`;

/** The kernel cannot start a program for arm64, so this node cannot mount. */
const READ_EMULATED = `emulate='/qemu -cpu neoverse-n1 /usr/bin/quorlite'
$emulate serve --data node >&2 &
until $emulate volume cat data note; do kill -0 $!; done
kill $!
wait $!`;

isolatedTest({
  file: import.meta.filename,
  name: 'both images have their programs, and that for arm64 reads a volume of that for x64',
  own: 'processes',
  needs: `${MOUNTS}; ip link set lo up`,
  scenario: () => {
    using work = mkdtempDisposableSync(join(tmpdir(), 'quorlite-image-'));
    run('ip', 'link', 'set', 'lo', 'up');
    mkdirSync(join(work.path, 'common'));
    const inX64 = unpackImage(work.path, 'x64');
    const inArm64 = unpackImage(work.path, 'arm64');
    for (const [name, check] of Object.entries(PROGRAM_CHECKS)) {
      if (LEFT_OUT.test(name)) continue;
      // Linux refuses a user namespace after chroot.
      const asRoot = check.replace('--map-current-user ', '');
      inX64(`cd "$(mktemp -d)"; echo text > f; mkdir d; ${asRoot}`);
      inArm64(`/qemu /lib/ld-linux-aarch64.so.1 --list /usr/bin/${name}`);
    }
    inX64(VOLUME);
    assert.equal(inArm64(READ_EMULATED), 'written on x64\n');
    assert.equal(inX64('find "$CACHE_DIRECTORY" -type f -newermt 1971-01-01'), '');
    return Promise.resolve();
  },
});

/** Checks that all archives have the same image. Returns a function that runs a script in it. */
function unpackImage(work: string, processor: string): (script: string) => string {
  const skopeo = (...words: string[]): string =>
    run('skopeo', '--insecure-policy', `--override-arch=${PROCESSORS[processor]}`, ...words);
  const both = `oci-archive:${ARCHIVES}/quorlite-image.tar`;
  const config = skopeo('inspect', '--config', both);
  for (const format of ['oci-archive', 'docker-archive']) {
    const single = `${format}:${ARCHIVES}/quorlite-image-${processor}.tar`;
    assert.equal(skopeo('inspect', '--config', single), config);
  }
  const blobs = join(work, `${processor}-blobs`);
  const root = join(work, processor);
  skopeo('copy', both, `dir:${blobs}`);
  const manifest = readFileSync(join(blobs, 'manifest.json'), 'utf8');
  mkdirSync(root);
  for (const { digest } of (JSON.parse(manifest) as { layers: { digest: string }[] }).layers)
    run(
      'tar',
      '--warning=no-timestamp',
      '-xf',
      join(blobs, digest.replace('sha256:', '')),
      '-C',
      root,
    );
  const variables = (JSON.parse(config) as { config: { Env: string[] } }).config.Env;
  const emulator = processor === 'x64' ? '' : '/qemu';
  return (script) =>
    run(
      'env',
      '-i',
      ...variables,
      'unshare',
      '--mount',
      'sh',
      '-ec',
      ENTER,
      root,
      script,
      emulator,
    );
}
