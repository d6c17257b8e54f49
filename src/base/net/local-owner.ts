import type { Socket } from 'node:net';

import { ownerOfClient } from './socket-owner.ts';

/** Whether this system tells who a local client is. */
export const KNOWS_LOCAL_USERS: boolean = process.platform === 'linux';

const answers = new WeakMap<Socket, boolean | Promise<boolean>>();

/** Whether a client is root, or the user of this process. Only the first answer takes time. */
export function isRootOrOwnUser(socket: Socket): boolean | Promise<boolean> {
  const known = answers.get(socket);
  if (known !== undefined) return known;
  const answer = ownerOfClient(socket).then((user) => {
    // The addresses of a connection that has ended may be another's by now.
    const isTrusted = !socket.destroyed && (user === 0 || user === process.geteuid?.());
    answers.set(socket, isTrusted);
    return isTrusted;
  });
  answers.set(socket, answer);
  return answer;
}

/** Whether a client has closed its end. A paused socket does not show that by itself. */
export async function hasHungUp(socket: Socket): Promise<boolean> {
  if (!socket.readable) return true;
  const isLocal = socket.remoteAddress === socket.localAddress;
  return isLocal && (await ownerOfClient(socket)) === null;
}
