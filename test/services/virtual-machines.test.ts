// Tier: service

// Boots Debian's own kernels under QEMU, without a network, and runs the files of
// `npm run build:packages` on them. It needs root, and `platforms-install`.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';

import { ROOT } from '../../scripts/root.ts';
import { sh } from '../volume/volume-test.ts';
import {
  boot,
  copySystem,
  HEAD,
  KERNEL_OPTIONS,
  OPERATOR_SERVICE,
  QEMU_OPTIONS,
  QEMU_WITH_SYSTEMD,
} from './virtual-machine.ts';

const PACKAGES = process.env.PACKAGES ?? join(ROOT, 'build/packages');

/** Each start adds a line, and then says so in the journal. */
const APPLICATION = `#!/bin/sh
set -e
echo start >> /srv/app/data/lines
sync /srv/app/data/lines
echo "The application runs as $(id -un)"
exec sleep 3600`;

/** The first boot follows the manual. Each boot ends with a power cut. */
const OPERATOR = `${HEAD}
trap 'journalctl --no-pager -o cat -u quorlite; sleep 1; echo b > /proc/sysrq-trigger' EXIT
describe_kernel
if [ ! -e /etc/quorlite ]; then
  dpkg -i /*.deb
  quorlite init 127.0.0.1 --app-user app --volume /srv/app/data -- /srv/app/start
  chown -R 707:707 /srv/app/data
  sync
  quorlite-cluster/n1/install
fi
until journalctl -b -u quorlite | grep -q 'The application runs as app'; do sleep 5; done
fact type "$(findmnt -n -o FSTYPE /srv/app/data | tail -n 1)"
fact lines $(cat /srv/app/data/lines)
fact restarts "$(systemctl show --value -p NRestarts quorlite)"
quorlite app status`;

for (const { system, kernel } of [
  { system: 'debian-12', kernel: /^6\.1\./ },
  { system: 'debian-13', kernel: /^6\.12\./ },
])
  test(`the .deb boots into its service with a volume, on ${system}`, async (t) => {
    using folder = await copySystem(system, {
      operator: OPERATOR,
      'srv/app/start': APPLICATION,
      'srv/app/data/lines': 'old',
      ...OPERATOR_SERVICE,
    });
    await sh(folder.path, `cp '${PACKAGES}'/*_amd64.deb system; mkfs.ext4 -q -d system disk 4G`);
    for (const lines of ['old start', 'old start start']) {
      const expected = { lacking: '', type: 'fuse.quorlite', lines, restarts: '0' };
      const version = await boot(folder.path, QEMU_WITH_SYSTEMD, expected);
      assert.match(version, kernel);
      t.diagnostic(`Linux ${version}: ${lines}`);
    }
  });

/** The reads and the write are larger than a request of 256 pages with 4 KiB each. */
const DIRECT_CALLS = `${HEAD}
if [ ! -e data/random ]; then
  dd if=random of=data/random oflag=direct conv=fsync bs=4M
  truncate -s 4M data/sparse
fi
fact "$1-sparse" "$(dd if=data/sparse iflag=direct bs=2M | wc -c)"
if [ "$(dd if=data/random iflag=direct bs=4M | cksum)" = "$(cksum < random)" ]; then
  fact "$1-random" equal
fi`;

const ARM64_INIT = `${HEAD}
trap 'busybox poweroff -f' EXIT
mkdir -p /dev /proc /sys /tmp /disk /var/tmp
mount -t devtmpfs none /dev; mount -t proc none /proc; mount -t sysfs none /sys
mount -t cgroup2 none /sys/fs/cgroup
modprobe -a virtio_pci virtio_blk crc32c_generic ext4 fuse
busybox ip link set lo up
describe_kernel
fact pages $(grep -m 1 KernelPageSize /proc/self/smaps | cut -d : -f 2)
mount -t ext4 /dev/vda /disk; cd /disk
head -c 8M /dev/urandom > random
for start in first second; do
  /quorlite run --data node --volume data --restarts 0 -- /direct-calls $start
done`;

test('the executable for arm64 runs a volume with pages of 16 KiB', async (t) => {
  using folder = await copySystem('arm64-16k', { init: ARM64_INIT, 'direct-calls': DIRECT_CALLS });
  await sh(
    folder.path,
    `mkfs.ext4 -q disk 2G; mv system/boot .; cd system
     tar -xf '${PACKAGES}/quorlite-linux-arm64.tar.gz' quorlite
     find . | cpio --quiet -o -H newc > ../initrd`,
  );
  const qemu = `qemu-system-aarch64 -M virt -cpu cortex-a76 ${QEMU_OPTIONS} \
    -kernel boot/vmlinuz-* -initrd initrd -append '${KERNEL_OPTIONS} console=ttyAMA0'`;
  const version = await boot(folder.path, qemu, {
    lacking: '',
    pages: '16 kB',
    'first-sparse': '4194304',
    'first-random': 'equal',
    'second-sparse': '4194304',
    'second-random': 'equal',
  });
  t.diagnostic(`Linux ${version}`);
});
