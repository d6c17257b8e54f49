/** Boots the systems of `platforms-install` under QEMU, and reads what their scripts report. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { DOWNLOADS } from '../platforms/platform.ts';
import { checkingScript, PROC_CHECKS } from '../platforms/system-uses.ts';
import { sh } from '../volume/volume-test.ts';

/** This limit only ends a machine that hangs. */
const BOOT_MS = 55 * 60_000;

/** The machine has no network. Its disk is the file `disk`. */
export const QEMU_OPTIONS = `-accel tcg -m 2048 -nodefaults -nic none -display none -serial stdio \
  -no-reboot -drive file=disk,format=raw,if=virtio,cache=unsafe`;

/** These options save time in an emulator, and end it after a panic. */
export const KERNEL_OPTIONS = 'quiet mitigations=off no_timer_check cryptomgr.notests panic=-1';

/** Begins a guest's script, which reports facts with `fact NAME VALUE`. */
export const HEAD = `#!/bin/sh
set -e
export PATH=/usr/bin:/usr/sbin HOME=/var/tmp
fact() (name=$1; shift; echo "FACT $name $*.")
describe_kernel() {
  fact kernel "$(uname -r)"
  fact lacking "$(set +e; exec 2> /dev/null; ${checkingScript(PROC_CHECKS)})"
}`;

/** The unit that runs the guest's script `/operator` on the console. */
export const OPERATOR_SERVICE = {
  'etc/systemd/system/operator.service': `[Service]
ExecStart=/operator
StandardOutput=tty
TTYPath=/dev/ttyS0`,
};

/** The command that boots Debian for x64 from the disk, and starts `OPERATOR_SERVICE`. */
export const QEMU_WITH_SYSTEMD = `qemu-system-x86_64 -cpu Westmere ${QEMU_OPTIONS} \
  -kernel system/boot/vmlinuz-* -initrd system/boot/initrd.img-* \
  -append '${KERNEL_OPTIONS} console=ttyS0 root=/dev/vda rw \
    systemd.wants=operator.service systemd.mask=serial-getty@ttyS0.service'`;

/** Returns a temporary folder whose subfolder `system` has a downloaded system and these files. */
export async function copySystem(
  name: string,
  files: Readonly<Record<string, string | Uint8Array>>,
) {
  const source = join(DOWNLOADS, `vm-${name}`);
  assert(fs.existsSync(source), 'This test needs test/services/platforms-install');
  const folder = fs.mkdtempDisposableSync(join(tmpdir(), 'quorlite-vm-'));
  await sh(folder.path, `cp -a '${source}' system`);
  for (const [path, content] of Object.entries(files)) {
    const file = join(folder.path, 'system', path);
    fs.mkdirSync(join(file, '..'), { recursive: true });
    if (typeof content !== 'string') fs.writeFileSync(file, content);
    else fs.writeFileSync(file, `${content}\n`, { mode: content.startsWith('#!') ? 0o755 : 0o644 });
  }
  return folder;
}

/** Runs a machine until it is off, checks its facts, and returns the version of its kernel. */
export async function boot(
  cwd: string,
  qemu: string,
  expected: Record<string, string>,
): Promise<string> {
  const words = ['-c', `exec ${qemu} < /dev/null > console`];
  await promisify(execFile)('sh', words, { cwd, timeout: BOOT_MS });
  const output = fs.readFileSync(join(cwd, 'console'), 'utf8');
  const facts = output.matchAll(/FACT (\S+) (.*)\./g).map(([, name, value]) => [name, value]);
  const { kernel, ...others } = Object.fromEntries(facts);
  assert.deepEqual(others, expected, output);
  return kernel;
}
