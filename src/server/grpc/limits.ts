/**
 * Limits the number of gRPC calls and their total memory. grpc-js itself limits only the size of
 * each message. Its interceptors see only complete messages, so this module reads private fields of
 * the call to count incomplete ones. We accept only patches of grpc-js, and `limits.test.ts`
 * fails if those fields change.
 */

import type { ServerHttp2Stream } from 'node:http2';

import { ServerInterceptingCall, type ServerInterceptor, status } from '@grpc/grpc-js';

import { QuorliteError } from '../../base/pure/errors.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { ArrivingBody, type BodyBudget } from '../http/body-budget.ts';
import { limitDecoding } from './decoding.ts';
import { statusOf } from './status.ts';

/** The limits that all calls to one gRPC server share. */
export interface CallLimits {
  /**
   * Maximum number of concurrent calls to each service. Services are counted separately, so that
   * anonymous health checks and reflection calls cannot use up the limit for SQL calls.
   */
  readonly callsMax: number;
  /**
   * The memory budget for request messages. It covers partially received messages, and the last
   * complete message of each streaming call.
   */
  readonly arriving: BodyBudget;
  /** The memory budget for responses that clients have not read yet. */
  readonly unread: BodyBudget;
}

interface BaseCall {
  readonly stream: ServerHttp2Stream;
  readonly incomingEncoding: string;
}

/**
 * The status that rejects a compressed request. Compression is not allowed because small messages
 * could expand far beyond the memory budget.
 */
const COMPRESSED = {
  code: status.UNIMPLEMENTED,
  details: 'compressed messages are not supported: turn compression off',
};

/**
 * Creates an interceptor that ends calls that exceed the limits. It must be the server's first
 * interceptor, because it needs the original grpc-js call object.
 */
export function limitCalls({ callsMax, arriving, unread }: CallLimits): ServerInterceptor {
  const counts = new Map<string, { calls: number }>();
  return (method, call) => {
    const { stream, incomingEncoding } = call as unknown as BaseCall;
    const refuse = (reason: string): void => {
      const error = new QuorliteError('overloaded', `${reason}, try again later`);
      call.sendStatus(statusOf(error, silentLogger));
    };
    let hasBegun = false;
    let isGivenUp = false;
    const request: ArrivingBody = new ArrivingBody(() => {
      isGivenUp = true;
      stream.removeAllListeners('data');
      arriving.release(request);
      // The memory budget is used up, so close this stream. `refuse` tells the client that the call
      // had no effect, so use it only if the call has not started.
      if (hasBegun) stream.destroy();
      else {
        refuse('too many large messages are arriving at once');
        // Node 26 drops a status that is still unsent when its stream closes.
        SYSTEM_CLOCK.defer(() => stream.close());
      }
    });
    const response = reservationOf(stream, unread);
    // Accounts for the memory of the latest request in a stream. The call's handler keeps that
    // request in memory while it waits for the next one.
    const latest = reservationOf(stream, arriving);
    const begin = (): void => {
      const { bytes } = request;
      hasBegun = true;
      arriving.release(request);
      arriving.release(latest);
      if (method.requestStream) arriving.hold(latest, bytes);
    };
    limitDecoding(method.path, call);
    const count = countOf(counts, method.path);
    count.calls++;
    stream.on('data', (bytes: Buffer) => {
      if (!arriving.hold(request, bytes.length)) request.giveUp();
    });
    stream.on('drain', () => unread.release(response));
    stream.once('close', () => {
      count.calls--;
      arriving.release(request);
    });
    return new ServerInterceptingCall(method.requestStream ? new AlternatingCall(call) : call, {
      start: (start) => {
        start({
          onReceiveMetadata: (metadata, next) => {
            if (count.calls > callsMax) refuse(`too many calls are open (limit ${callsMax})`);
            else if (incomingEncoding === 'identity') next(metadata);
            else call.sendStatus(COMPRESSED);
          },
          onReceiveMessage: (message, next) => {
            if (method.requestStream) begin();
            if (!isGivenUp && !stream.closed) next(message);
          },
          // A unary call starts only when the client half-closes the stream. Until then, its
          // request counts against the memory budget.
          onReceiveHalfClose: (next) => {
            begin();
            if (!isGivenUp && !stream.closed) next();
          },
        });
      },
      sendMessage: (message, next) => {
        next(message);
        unread.release(response);
        if (!stream.destroyed && !unread.hold(response, stream.writableLength)) response.giveUp();
      },
    });
  };
}

/**
 * Creates a reservation that tracks how much of the shared memory `budget` the stream uses. The
 * reservation is released when the stream closes. If the reservation is revoked to make room for
 * another client, the stream is destroyed.
 */
function reservationOf(stream: ServerHttp2Stream, budget: BodyBudget): ArrivingBody {
  const reservation: ArrivingBody = new ArrivingBody(() => {
    budget.release(reservation);
    stream.destroy();
  });
  stream.once('close', () => budget.release(reservation));
  return reservation;
}

function countOf(counts: Map<string, { calls: number }>, path: string): { calls: number } {
  const service = path.slice(0, path.lastIndexOf('/'));
  const count = counts.get(service) ?? { calls: 0 };
  counts.set(service, count);
  return count;
}

/**
 * Reads a stream's next request only after the previous response has been sent. Otherwise the gRPC
 * reflection service would queue responses without limit for a client that does not read.
 */
class AlternatingCall extends ServerInterceptingCall {
  #owesResponse = false;
  #wantsRequest = false;

  override startRead(): void {
    this.#wantsRequest = this.#owesResponse;
    if (this.#owesResponse) return;
    this.#owesResponse = true;
    super.startRead();
  }

  override sendMessage(message: unknown, sent: () => void): void {
    super.sendMessage(message, () => {
      this.#owesResponse = false;
      sent();
      if (this.#wantsRequest) this.startRead();
    });
  }
}
