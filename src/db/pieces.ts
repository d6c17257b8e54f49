import { makeChannel, receivePieces } from '../machine/piece-channel.ts';
import type { Database } from './database.ts';
import type { ReadRequest } from './request.ts';

/**
 * The result of one statement, piece by piece. The statement waits while a piece is not taken; a
 * caller that stops early must let the request's reader leave.
 */
export function queryInPieces(
  database: Pick<Database, 'query'>,
  request: ReadRequest,
): AsyncGenerator<Uint8Array, void, undefined> {
  const channel = makeChannel();
  const last = database.query({ ...request, channel }).then(({ body }) => body);
  return receivePieces(channel, last);
}
