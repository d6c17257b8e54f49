/** Mounting, and reading and writing /dev/fuse. */

import fs from 'node:fs';

import { PIECE_BYTES } from '../core/protocol.ts';
import type { MountEntry } from './mount-table.ts';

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

/** The source of the read-only mount that covers the bare folder of a volume. */
export const SEAL_SOURCE = 'quorlite-seal';

/** The environment of the system's own programs. */
export const SYSTEM_ENVIRONMENT: NodeJS.ProcessEnv = {
  PATH: '/usr/bin:/bin:/usr/sbin:/sbin:/run/current-system/sw/bin',
};

/** Returns the path of one of the system's own programs, or null if it is not installed. */
export function findSystemProgram(name: string): string | null {
  const folders = String(SYSTEM_ENVIRONMENT['PATH']).split(':');
  return folders.map((folder) => `${folder}/${name}`).find(fs.existsSync) ?? null;
}

/** Returns the arguments of mount(8), which must get /dev/fuse as its descriptor 3. */
export function mountArguments(name: string, path: string): string[] {
  const owner = `user_id=${process.geteuid?.()},group_id=${process.getegid?.()}`;
  const options = `fd=3,rootmode=40000,${owner},allow_other,${MOUNT_FLAGS}`;
  return ['-n', '-i', '-t', 'fuse', '-o', options, `quorlite:${name}`, path];
}

/** Whether a mount is a volume. Dead mounts of release 0.6 can lack the subtype. */
export function isVolumeMount({ type, source }: MountEntry): boolean {
  return type === 'fuse.quorlite' || (type === 'fuse' && source.startsWith('quorlite:'));
}

/** Whether a mount is a volume of an instance whose mark begins with `mark`. */
export function isSourceOf(mount: MountEntry, mark: string): boolean {
  return isVolumeMount(mount) && mount.source.split(':')[2]?.startsWith(mark) === true;
}

/** Returns the mark of the instance that a volume's mount belongs to. */
export function markOf({ source }: MountEntry): string {
  return String(source.split(':')[2]);
}

/** Returns the name of the volume that a mount shows. */
export function volumeNameOf({ source }: MountEntry): string {
  return String(source.split(':')[1]);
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
