import { addAbortListener } from 'node:events';
import type { Socket } from 'node:net';

import { messageOf } from '../../base/pure/errors.ts';
import { lineReaderOf } from '../../process/local-socket.ts';
import type { LocalMounts, VolumeSource } from '../../volume/attach/local-mounts.ts';
import {
  decodeMountMessage,
  encodeMountMessage,
  type MountNews,
  type MountOrder,
  mountRefusal,
  type MountRequestOrder,
  ownPidNamespace,
} from '../../volume/attach/protocol.ts';
import { volumeNamed } from '../../volume/core/claim-name.ts';
import type { CommandClient } from './mount-command.ts';
import type { MountCommands } from './mount-commands.ts';

/** The parts of a node that answer. Each is loaded at its first use. */
export interface MountServerParts {
  readonly mounts: () => Promise<LocalMounts>;
  readonly commands: () => Promise<MountCommands>;
  readonly application: VolumeSource;
}

/** This is enough for the longest paths of all volumes of a request, and for its routes. */
const REQUEST_BYTES_MAX = 262_144;

/** Serves one `quorlite volume mount` or `unmount`. Every failure goes to the client. */
export async function answerMountClient(
  socket: Socket,
  parts: MountServerParts,
  stopping: AbortSignal,
): Promise<void> {
  const gone = new AbortController();
  const next = lineReaderOf(socket);
  const send = (news: MountNews): void => {
    if (socket.writable) socket.write(encodeMountMessage(news));
  };
  socket.once('close', () => gone.abort());
  socket.on('data', () => socket.bytesRead > REQUEST_BYTES_MAX && socket.destroy());
  try {
    const line = await next();
    if (line === null) return;
    const order = decodeMountMessage(line) as MountOrder;
    if (order.kind === 'unmount') await (await parts.mounts()).unmount(order.directory);
    else if (order.kind === 'find') send({ kind: 'found', volume: await find(parts, order.claim) });
    else await lend(parts, order, { next, send, gone: gone.signal });
    send({ kind: 'done' });
  } catch (error) {
    // A client that waits tries again when the node is back.
    if (!stopping.aborted) send({ kind: 'refused', reason: messageOf(error) });
  } finally {
    socket.end();
  }
}

async function find({ application }: MountServerParts, claim: string): Promise<string> {
  const { management } = (await application.share()).volumes;
  return volumeNamed(claim, (await management.currentInventory()).volumes);
}

async function lend(
  parts: MountServerParts,
  order: MountRequestOrder,
  { next, send, gone }: Pick<CommandClient, 'next' | 'send' | 'gone'>,
): Promise<void> {
  if (order.pidNamespace !== ownPidNamespace())
    throw mountRefusal(
      'the node has other process ids than this command, so it could not end the users of the ' +
        'volume. Run both on the machine itself, or in one container',
    );
  const mounts = await parts.mounts();
  const onWait = (reason: string): void => send({ kind: 'waiting', reason });
  const request = { ...order, signal: gone, onWait };
  const acquire: CommandClient['acquire'] = (signal) =>
    mounts.acquire(order.folders, { ...request, signal });
  const announce: CommandClient['announce'] = ({ entrance, ended }) => {
    // A command must not start on a mount that has ended while its version was stored.
    ended.throwIfAborted();
    send({ kind: 'mounted', ...entrance });
    addAbortListener(ended, () => send({ kind: 'lost', reason: messageOf(ended.reason) }));
  };
  if (order.user === 'command') {
    await using _folders = await mounts.reserve(order.folders, request);
    const commands = await parts.commands();
    return await commands.serve(order, { next, send, gone, acquire, announce });
  }
  const mountUse = await acquire(gone);
  announce(mountUse);
  if ((await next()) === null) await mountUse.release();
}
