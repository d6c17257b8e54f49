import type { Socket } from 'node:net';

/** Every response starts with these bytes, so they can be sent before the status is known. */
const BEGINNING = 'HTTP/1.1 ';

/**
 * The interval between probes of the connection. Each probe sends one of the nine bytes of
 * `BEGINNING`. A closed connection is detected only after a round trip, so nine intervals must be
 * longer than a round trip on a slow network.
 */
const BYTE_MS = 250;

/**
 * Detects whether a client that has stopped sending is still waiting for its response. A
 * half-closed connection looks like a closed one until the server writes to it. So while
 * `isAnswering` is true, this sends the start of the response early, one byte at a time.
 */
export function sendAhead(socket: Socket, isAnswering: () => boolean): void {
  const write = socket.write.bind(socket);
  let sent = 0;
  /** Writes the response, skipping the bytes that were already sent as probes. */
  const writeRest = (head: string, ...rest: [BufferEncoding]): boolean => {
    socket.write = write;
    const text = head.slice(sent);
    sent = 0;
    return write(text, ...rest);
  };
  const timer = setInterval(() => {
    if (!isAnswering() || sent === BEGINNING.length) return;
    write(BEGINNING.charAt(sent++), 'latin1');
    socket.write = writeRest as Socket['write'];
  }, BYTE_MS);
  socket.once('close', () => {
    clearInterval(timer);
  });
}
