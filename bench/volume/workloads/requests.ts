import { Connection } from '../../load/connection.ts';
import type { WorkDone } from './work.ts';

const HOST = '127.0.0.1';

/** Returns the bytes of an HTTP request. `line` is the method and the path. */
export function requestBytes(
  line: string,
  type = 'text/plain',
  body: Uint8Array = new Uint8Array(),
): Buffer {
  const headers = `Host: ${HOST}\r\nContent-Type: ${type}\r\nContent-Length: ${body.length}`;
  return Buffer.concat([Buffer.from(`${line} HTTP/1.1\r\n${headers}\r\n\r\n`), body]);
}

/** Lets each client repeat a request on its own connection. Every answer must have status 200. */
export async function repeatRequest(
  request: Buffer,
  { port, clients, ms }: { port: number; clients: number; ms: number },
): Promise<WorkDone> {
  const beganAt = performance.now();
  let count = 0;
  const runClient = async (): Promise<void> => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const connection = await Connection.open(
      { host: HOST, port },
      {
        onFailure: reject,
        onAnswer: ({ status, body }) => {
          if (status !== 200) return reject(new Error(`Status ${status}: ${body.toString()}`));
          count++;
          if (performance.now() - beganAt < ms) connection.send(request);
          else resolve();
        },
      },
    );
    connection.send(request);
    await promise.finally(() => connection.close());
  };
  await Promise.all(Array.from({ length: clients }, runClient));
  return { count, ms: performance.now() - beganAt };
}
