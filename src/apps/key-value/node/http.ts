import { createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2';

import { QuorliteError } from '../../../base/pure/errors.ts';
import type { Http2Clients } from '../../../replication/standalone/shared-transport.ts';
import { decodeJson } from '../formats.ts';
import { VALUE_BYTES_MAX } from '../operations.ts';
import { PATH, type Request } from './protocol.ts';

/** Maximum request size. It leaves room for the largest value in Base64, plus keys. */
const BODY_BYTES_MAX = 2 * VALUE_BYTES_MAX;

/** Maximum number of concurrent requests on one connection. */
const STREAMS_MAX = 64;
/** Maximum number of concurrent requests in total. Each one can hold a large value in memory. */
const REQUESTS_MAX = 512;

/** Time limit for a client to send its request and read the response. */
const REQUEST_MS = 30_000;

type Answer = (request: Request) => Promise<Uint8Array>;

/** Creates the server for clients. The `answer` callback must validate each request. */
export function serveClients(answer: Answer): Http2Clients {
  const server = createServer({
    maxSessionMemory: 4 * STREAMS_MAX,
    settings: { maxConcurrentStreams: STREAMS_MAX },
  });
  const sessions = new Set<Http2Session>();
  let requests = 0;
  server.on('session', (session) => {
    sessions.add(session.once('close', () => sessions.delete(session)));
    session.setTimeout(REQUEST_MS, () => session.close());
  });
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    const timer = setTimeout(() => stream.destroy(), REQUEST_MS);
    stream.on('error', () => stream.destroy());
    stream.once('close', () => {
      clearTimeout(timer);
      requests--;
    });
    if (++requests > REQUESTS_MAX) reply(stream, 'overloaded: Cannot accept more requests now');
    else if (headers[':path'] === PATH) void serve(stream, answer);
    else reply(stream, `wrong-version: Cannot serve this path: use ${PATH}`);
  });
  return {
    accept: (socket) => void server.emit('connection', socket),
    close: () => sessions.forEach((session) => session.close()),
  };
}

async function serve(stream: ServerHttp2Stream, answer: Answer): Promise<void> {
  try {
    const pieces: Buffer[] = [];
    let bytes = 0;
    for await (const piece of stream.iterator({
      destroyOnReturn: false,
    }) as AsyncIterable<Buffer>) {
      bytes += piece.length;
      if (bytes > BODY_BYTES_MAX)
        throw new QuorliteError(
          'too-large',
          `Cannot accept a request of more than ${BODY_BYTES_MAX} bytes`,
        );
      pieces.push(piece);
    }
    reply(stream, await answer(decodeJson(Buffer.concat(pieces)) as Request));
  } catch (error) {
    const { code, message } = QuorliteError.from(error, 'invalid-request');
    reply(stream, `${code}: ${message}`);
  }
}

/** Sends the response. A string `body` is sent as an error. */
function reply(stream: ServerHttp2Stream, body: Uint8Array | string): void {
  if (stream.destroyed || stream.closed) return;
  stream.respond({ ':status': typeof body === 'string' ? 400 : 200 });
  stream.resume().end(body);
}
