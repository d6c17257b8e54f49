import type { Socket } from 'node:net';

import { messageOf } from '../../base/pure/errors.ts';
import { lineReaderOf } from '../../process/local-socket.ts';
import type { LocalMounts } from './local-mounts.ts';
import {
  decodeMountMessage,
  encodeMountMessage,
  type MountNews,
  type MountOrder,
  mountRefusal,
  ownPidNamespace,
} from './protocol.ts';

/** The node's end of a connection. */
interface MountClient {
  readonly next: () => Promise<string | null>;
  readonly send: (news: MountNews) => void;
  readonly gone: AbortSignal;
  /** Aborted when the node stops. */
  readonly stopping: AbortSignal;
}

/** A request has one path and one name. */
const REQUEST_BYTES_MAX = 65_536;

/** Serves one `quorlite volume mount` or `unmount`. Every failure goes to the client. */
export async function answerMountClient(
  socket: Socket,
  mounts: () => Promise<LocalMounts>,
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
    if (order.kind === 'unmount') await (await mounts()).unmount(order.directory);
    else await lend(await mounts(), order, { next, send, gone: gone.signal, stopping });
    send({ kind: 'done' });
  } catch (error) {
    // A client that waits tries again when the node is back.
    if (!stopping.aborted) send({ kind: 'refused', reason: messageOf(error) });
  } finally {
    socket.end();
  }
}

async function lend(
  mounts: LocalMounts,
  order: MountOrder & { readonly kind: 'mount' },
  { next, send, gone, stopping }: MountClient,
): Promise<void> {
  if (order.pidNamespace !== ownPidNamespace())
    throw mountRefusal(
      'the node has other process ids than this command, so it could not end the users of the ' +
        'volume. Run both on the machine itself, or in one container',
    );
  const onWait = (reason: string): void => send({ kind: 'waiting', reason });
  const mountUse = await mounts.acquire([order], { ...order, signal: gone, onWait });
  const onStopping = (): void => send({ kind: 'stopping' });
  send({ kind: 'mounted', ...mountUse.entrance });
  stopping.addEventListener('abort', onStopping, { signal: gone });
  mountUse.ended.addEventListener('abort', () =>
    send({ kind: 'lost', reason: messageOf(mountUse.ended.reason) }),
  );
  const isConfirmed = (await next()) !== null;
  if (!isConfirmed || order.user === 'command') await mountUse.release();
}
