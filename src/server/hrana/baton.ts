/**
 * A baton is the token that a Hrana client sends back to continue a stream (a session). The baton
 * holds the stream's entire state, so any node can continue the stream.
 *
 * If a transaction is open, the baton contains the transaction's random name. Other clients cannot
 * guess that name, so they cannot forge a baton for the transaction.
 */

import type { Context } from './answer.ts';
import { malformed } from './error.ts';
import { arrayOf, type JsonObject, numberOf, objectOf, textOf } from './json.ts';
import { StoredTexts } from './stored-texts.ts';
import type { OpenTransaction } from './stream.ts';

/** Encodes the stream's state. Returns null if the stream is closed or has no state. */
export function batonOf({ stream, texts }: Context): string | null {
  const { isClosed, transaction } = stream;
  const { entries } = texts;
  if (isClosed || (transaction === null && entries.length === 0)) return null;
  return Buffer.from(JSON.stringify({ transaction, entries })).toString('base64url');
}

/**
 * Decodes a baton, the token that a client sends to continue its stream.
 *
 * @throws {HranaError} if the baton is malformed
 */
export function readBaton(baton: unknown): {
  readonly transaction: OpenTransaction | null;
  readonly texts: StoredTexts;
} {
  if (baton === undefined || baton === null) return { transaction: null, texts: new StoredTexts() };
  const { transaction, entries } = parse(textOf(baton, 'baton'));
  const texts = new StoredTexts();
  for (const entry of arrayOf(entries, 'baton')) {
    const [id, sql] = arrayOf(entry, 'baton');
    texts.store(numberOf(id, 'baton'), textOf(sql, 'baton'));
  }
  if (transaction === null) return { transaction, texts };
  const { name, isReadOnly } = objectOf(transaction, 'baton');
  return { transaction: { name: textOf(name, 'baton'), isReadOnly: isReadOnly === true }, texts };
}

function parse(baton: string): JsonObject {
  try {
    return objectOf(JSON.parse(Buffer.from(baton, 'base64url').toString()), 'baton');
  } catch {
    throw malformed('the session token in the baton field is invalid');
  }
}
