/** Connects to the port or the Unix socket of an application. */

import { once } from 'node:events';
import fs from 'node:fs';
import { connect, type Socket } from 'node:net';
import { promisify } from 'node:util';

import { isSystemError, nullIf } from '../../base/system/failures.ts';
import { O_PATH } from '../../base/system/open-flags.ts';
import type { TargetAddress } from '../../process/target-address.ts';
import type { Owner } from '../../volume/fuse/messages.ts';
import { SOCKET_OPTIONS } from './socket-endpoint.ts';

/** The user of an application. That is null for the node's own, and `unknown` in a container. */
export type TargetUser = Owner | 'unknown' | null;

/**
 * Returns a socket that has begun to connect. A Unix socket must belong to `user`, or have no link
 * in its path if that is unknown. The application could otherwise link its path to a socket of
 * root, and reach that as a client.
 */
export async function dialTarget(address: TargetAddress, user: TargetUser): Promise<Socket> {
  if (user === null || !('path' in address)) return connect({ ...SOCKET_OPTIONS, ...address });
  const descriptor = await promisify(fs.open)(address.path, O_PATH);
  try {
    const { uid } = await promisify(fs.fstat)(descriptor);
    const opened = `/proc/self/fd/${descriptor}`;
    if (user === 'unknown' && fs.readlinkSync(opened) !== address.path)
      throw new Error(`${address.path} leads through a symbolic link`);
    if (user !== 'unknown' && uid !== user.uid)
      throw new Error(`${address.path} does not belong to the user of --run-as`);
    return connect({ ...SOCKET_OPTIONS, path: opened });
  } finally {
    fs.closeSync(descriptor);
  }
}

/** Removes the socket that a killed instance has left, on which the next could not listen. */
export async function removeDeadSocket(path: string): Promise<void> {
  const found = await fs.promises.lstat(path).catch(nullIf(isSystemError));
  if (found?.isSocket() !== true) return;
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    socket.destroy();
  } catch (error) {
    // If the socket stays, the application reports that it cannot listen.
    if ((error as NodeJS.ErrnoException).code === 'ECONNREFUSED')
      await fs.promises.unlink(path).catch(nullIf(isSystemError));
  }
}
