import { makeChannel, receivePieces } from '../state/piece-channel.ts';
import type { Database } from './database.ts';
import type { ReadRequest } from './request.ts';

/**
 * Streams the result of one statement in chunks, with backpressure. Ending the iteration early does
 * not cancel the query. For that, `request.reader` must report that the client has disconnected.
 */
export function queryInPieces(
  database: Pick<Database, 'query'>,
  request: ReadRequest,
): AsyncGenerator<Uint8Array, void, undefined> {
  const channel = makeChannel();
  const last = database.query({ ...request, channel }).then(({ body }) => body);
  return receivePieces(channel, last);
}
