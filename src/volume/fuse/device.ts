/** Mounting, and reading and writing /dev/fuse. */

import fs from 'node:fs';

import { PIECE_BYTES } from '../core/protocol.ts';

/**
 * The options of every mount of a volume. The subtype is an option, because util-linux 2.39 and
 * later drop the one in `-t fuse.quorlite`. Without `max_read`, the kernel limits a read only by a
 * number of pages, and pages above 4 KiB would overflow the reply.
 */
export const MOUNT_FLAGS: string = [
  'subtype=quorlite',
  `max_read=${PIECE_BYTES}`,
  'default_permissions',
  'noatime',
  'nosuid',
  'nodev',
].join(',');

/** Returns the arguments of mount(8), which must get /dev/fuse as its descriptor 3. */
export function mountArguments(name: string, path: string): string[] {
  const owner = `user_id=${process.geteuid?.()},group_id=${process.getegid?.()}`;
  const options = `fd=3,rootmode=40000,${owner},allow_other,${MOUNT_FLAGS}`;
  return ['-n', '-i', '-t', 'fuse', '-o', options, `quorlite:${name}`, path];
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
