/** Mounting, and reading and writing /dev/fuse. */

import fs from 'node:fs';

/** The type of a volume in the table of mounts. */
export const MOUNT_TYPE = 'fuse.quorlite';

/** The environment of the system's own programs. */
export const SYSTEM_ENVIRONMENT: NodeJS.ProcessEnv = {
  PATH: '/usr/bin:/bin:/usr/sbin:/sbin:/run/current-system/sw/bin',
};

/** Returns the arguments of mount(8), which must get /dev/fuse as its descriptor 3. */
export function mountArguments(name: string, path: string): string[] {
  const owner = `user_id=${process.geteuid?.()},group_id=${process.getegid?.()}`;
  const flags = 'allow_other,default_permissions,noatime,nosuid,nodev';
  const options = `fd=3,rootmode=40000,${owner},${flags}`;
  return ['-n', '-i', '-t', MOUNT_TYPE, '-o', options, `quorlite:${name}`, path];
}

/** Waits for the next request, and returns it. @throws `ENODEV` when the mount is gone */
export function readRequest(device: number, buffer: Buffer): Buffer {
  for (;;) {
    try {
      return buffer.subarray(0, fs.readSync(device, buffer, 0, buffer.length, null));
    } catch (error) {
      if (!isWithdrawn(error)) throw error;
    }
  }
}

/** Sends a reply to the kernel. */
export function writeReply(device: number, reply: Uint8Array): void {
  try {
    fs.writeSync(device, reply);
  } catch (error) {
    if (!isWithdrawn(error)) throw error;
  }
}

/** Whether the caller of a request has been killed, or a signal has ended the wait for one. */
function isWithdrawn(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' || code === 'EINTR';
}
