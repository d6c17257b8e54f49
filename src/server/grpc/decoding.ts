/**
 * Limits the memory used by decoded gRPC requests. A decoded message can be a hundred times larger
 * than its encoding, and stays in memory until its call ends.
 *
 * An interceptor cannot enforce the limit, because grpc-js passes it messages that are already
 * decoded. This module therefore replaces the decoder, which is a private field of the grpc-js call
 * object. `decoding.test.ts` fails if a new version of grpc-js changes its private fields.
 */

import { createRequire } from 'node:module';

import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';

import { QuorliteError } from '../../base/pure/errors.ts';
import { silentLogger } from '../../base/pure/logger.ts';
import { statusOf } from './status.ts';

/**
 * Matches the gRPC methods whose requests are limited to `SMALL_BYTES_MAX`. Health checks and
 * reflection are limited because anyone can call them without a login. `Changes` is limited because
 * the call runs indefinitely, and its request stays in memory all that time.
 */
const SMALL_METHODS = /^\/grpc\.|\/Changes$/;
const SMALL_BYTES_MAX = 32_768;
const SMALL_WAITING_MAX = 100;

/**
 * Limits the number of fields in one protobuf message. Fields are not counted directly. Instead,
 * the limit applies to the 32-bit integers that the decoder reads, which is one or two per field.
 */
const NUMBERS_MAX = 1_000_000;

interface FieldReader {
  uint32: () => number;
}

interface BaseCall {
  handler: { readonly deserialize: (reader: FieldReader) => unknown };
  readonly readQueue: unknown[];
}

// Load the same copy of protobufjs that proto-loader uses. Its decoders reject a `Reader` from any
// other copy.
const { Reader } = createRequire(import.meta.resolve('@grpc/proto-loader'))('protobufjs') as {
  readonly Reader: { readonly create: (bytes: Buffer) => FieldReader };
};

/**
 * Ends a call if decoding its messages would use too much memory. `call` must be the original
 * grpc-js object, not an interceptor's wrapper.
 */
export function limitDecoding(path: string, call: ServerInterceptingCallInterface): void {
  const base = call as unknown as BaseCall;
  const { handler, readQueue } = base;
  const isSmall = SMALL_METHODS.test(path);
  let refusal: QuorliteError | null = null;
  const refuse = (what: string): never => {
    refusal = new QuorliteError(
      'too-large',
      `the request has ${what}: split it into smaller requests`,
    );
    readQueue.length = 0;
    call.sendStatus(statusOf(refusal, silentLogger));
    throw refusal;
  };
  const deserialize = (bytes: Buffer): unknown => {
    if (refusal !== null) {
      readQueue.length = 0;
      return null;
    }
    if (isSmall && bytes.length > SMALL_BYTES_MAX) refuse(`more than ${SMALL_BYTES_MAX} bytes`);
    if (isSmall && readQueue.length > SMALL_WAITING_MAX)
      refuse(`more than ${SMALL_WAITING_MAX} messages`);
    const reader = Reader.create(bytes);
    if (bytes.length > NUMBERS_MAX) {
      const read = reader.uint32.bind(reader);
      let count = 0;
      reader.uint32 = () => (++count > NUMBERS_MAX ? refuse('too many fields') : read());
    }
    return handler.deserialize(reader);
  };
  Object.assign(base, { handler: { ...handler, deserialize } });
}
