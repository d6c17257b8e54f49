import {
  type Http2Session,
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Stream,
} from 'node:http2';

import { QuorliteError } from '../../../base/pure/errors.ts';
import { SYSTEM_CLOCK } from '../../../base/system/system.ts';
import type { Tunnel } from '../../../replication/peer/tunnel.ts';
import type { Http2Clients } from '../../../replication/standalone/shared-transport.ts';
import { decodeJson } from '../formats.ts';
import { checkSets, VALUE_BYTES_MAX } from '../operations.ts';
import { PATH, replyBytesMax, type Request } from './protocol.ts';

/** Maximum request size. It leaves room for the largest value in Base64, plus keys. */
const BODY_BYTES_MAX = 2 * VALUE_BYTES_MAX;

/** Maximum number of concurrent requests on one connection. */
const STREAMS_MAX = 64;
/** Maximum number of concurrent requests in total. Each one can hold a large value in memory. */
const REQUESTS_MAX = 512;

/** Time limit for a client to send its request and read the response. */
const REQUEST_MS = 30_000;

/** Maximum total size of the requests that are arriving and the replies that are not yet read. */
const BUFFERED_BYTES_MAX = 134_217_728;

type Answer = (request: Request) => Promise<Uint8Array>;

/** Sets the memory that a request holds. @throws {QuorliteError} `overloaded` */
type Hold = (bytes: number) => void;

/** Finds the tunnel of another process in a call. */
export type TunnelIn = (
  call: ServerHttp2Stream,
  headers: IncomingHttpHeaders,
) => Pick<Tunnel, 'accept'> | null;

/** Creates the server for clients. The `answer` callback must validate each request. */
export function serveClients(answer: Answer, tunnelIn: TunnelIn | null): Http2Clients {
  const settings = { maxConcurrentStreams: STREAMS_MAX };
  const sessions = new Set<Http2Session>();
  const used = { requests: 0, bytes: 0 };
  const onStream = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void => {
    const timer = SYSTEM_CLOCK.after(REQUEST_MS, () => stream.destroy());
    let held = 0;
    const hold: Hold = (bytes) => {
      if (stream.destroyed) return;
      if (used.bytes - held + bytes > BUFFERED_BYTES_MAX)
        throw new QuorliteError('overloaded', 'Cannot buffer more requests and replies now');
      used.bytes += bytes - held;
      held = bytes;
    };
    stream.once('close', () => {
      timer.cancel();
      used.requests--;
      used.bytes -= held;
    });
    if (++used.requests > REQUESTS_MAX)
      reply(stream, 'overloaded: Cannot accept more requests now');
    else if (headers[':path'] === PATH) void serve(stream, answer, hold);
    else if (headers['content-type'] === 'application/grpc') refuseCall(stream);
    else reply(stream, `wrong-version: Cannot serve this path: use ${PATH}`);
  };
  return {
    accept: (socket, giveBack) => {
      const session = performServerHandshake(socket, {
        maxSessionMemory: 4 * STREAMS_MAX,
        settings,
      });
      let isFirst = true;
      sessions.add(session.once('close', () => sessions.delete(session)));
      session.on('error', () => session.destroy()).setTimeout(REQUEST_MS, () => session.close());
      session.on('stream', (stream, headers) => {
        stream.on('error', () => stream.destroy());
        const tunnel = isFirst && !stream.closed ? (tunnelIn?.(stream, headers) ?? null) : null;
        isFirst = false;
        if (tunnel === null) onStream(stream, headers);
        else giveBack(tunnel);
      });
    },
    close: () => sessions.forEach((session) => session.close()),
  };
}

async function serve(stream: ServerHttp2Stream, answer: Answer, hold: Hold): Promise<void> {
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
      hold(bytes);
      pieces.push(piece);
    }
    const request = decodeJson(Buffer.concat(pieces.splice(0))) as Request;
    // A write that has happened cannot be refused, so its reply gets its memory first.
    if (request.kind === 'transact') {
      checkSets(request.sets);
      hold(bytes + replyBytesMax(request.sets.read.length));
    }
    const body = await answer(request);
    hold(body.length);
    reply(stream, body);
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

/** Answers with gRPC's status UNIMPLEMENTED, which tells a process that its transport is wrong. */
function refuseCall(stream: ServerHttp2Stream): void {
  if (stream.destroyed || stream.closed) return;
  stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '12' }, { endStream: true });
}
