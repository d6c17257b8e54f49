/** The Unix sockets over which commands reach the node on their machine. */

import { once } from 'node:events';
import fs from 'node:fs';
import { connect, type Server, type Socket } from 'node:net';
import path from 'node:path';
import { createInterface } from 'node:readline';

import { isSystemError, nullIf } from '../base/system/failures.ts';

/** The longest path of a socket on macOS. A longer one would be cut off. */
const PATH_BYTES_MAX = 103;

/** Listens at `file`, for root and this user. The caller must have locked the data directory. */
export async function listenLocally(server: Server, file: string): Promise<void> {
  const address = shortPathOf(file);
  try {
    // Only a dead node can have left this.
    fs.rmSync(address.path, { force: true });
    await once(server.listen(address.path), 'listening');
  } catch (error) {
    address[Symbol.dispose]();
    throw error;
  }
  server.once('close', () => address[Symbol.dispose]());
  fs.chmodSync(address.path, 0o600);
}

/** Connects to the socket at `file`. Rejects with the system's error. */
export async function connectLocally(file: string): Promise<Socket> {
  using address = shortPathOf(file);
  const socket = connect(address.path);
  await once(socket, 'connect');
  return socket;
}

/** Returns a function that reads the next line, or null once the connection has ended or failed. */
export function lineReaderOf(socket: Socket): () => Promise<string | null> {
  const lines = createInterface({ input: socket });
  const iterator = lines[Symbol.asyncIterator]();
  // A failed connection also closes, which ends the lines.
  socket.on('error', () => {});
  lines.on('error', () => {});
  socket.once('close', () => lines.close());
  return async () => (await iterator.next().catch(nullIf(isSystemError)))?.value ?? null;
}

/** Returns a path of the socket that is short enough. It is valid until it is disposed. */
function shortPathOf(file: string): Disposable & { readonly path: string } {
  if (Buffer.byteLength(file) <= PATH_BYTES_MAX) return { path: file, [Symbol.dispose]: () => {} };
  if (process.platform !== 'linux')
    throw new Error(`the path ${file} has more than ${PATH_BYTES_MAX} bytes`);
  const descriptor = fs.openSync(path.dirname(file), 'r');
  return {
    path: `/proc/self/fd/${descriptor}/${path.basename(file)}`,
    [Symbol.dispose]: () => fs.closeSync(descriptor),
  };
}
