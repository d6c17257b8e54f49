import type { Socket } from 'node:net';

/** Every response starts with these bytes, so they can be sent before the status is known. */
const BEGINNING = 'HTTP/1.1 ';

/**
 * To find out whether a client is still connected, the server sends it the nine bytes of
 * `BEGINNING` one at a time, at this interval. If the client is gone, its machine answers with a
 * TCP reset. Writes fail only after that reset has arrived, so the nine writes must span more than
 * a round trip on a slow network.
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
  /** Writes the response, except for its first `sent` bytes, which the timer below already sent. */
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
