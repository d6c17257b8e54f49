/**
 * A baton is the token that a Hrana client sends back to continue a stream (a session). The baton
 * holds the stream's entire state, so any node can continue the stream.
 *
 * If a transaction is open, the baton contains the transaction's random name. Other clients cannot
 * guess that name, so they cannot forge a baton for the transaction.
 */

import type { SessionTransaction } from '../../database/session/session.ts';
import {
  extensionText,
  LIBSQL_SESSION,
  parseSession,
  type SessionState,
  sessionText,
} from '../../sqlite/request/session-state.ts';
import { BEGUN, type Levels } from '../../sqlite/text/control.ts';
import type { Context } from './answer.ts';
import { malformed } from './error.ts';
import { arrayOf, idOf, type JsonObject, objectOf, textOf } from './json.ts';
import { StoredTexts } from './stored-texts.ts';

/** The reason for the loss of a transaction is cut to this length. */
const REASON_LENGTH_MAX = 300;

/** What a stream begins with. */
export interface Carried {
  readonly transaction: SessionTransaction | null;
  readonly texts: StoredTexts;
  readonly session: SessionState | undefined;
  /**
   * Whether the client is quorlite's own. It takes a baton for an open transaction, and sends the
   * state of its session in a field, or has none.
   */
  readonly isOwn: boolean;
}

/** Encodes the JSON fields with which a client continues its stream. */
export function headOf({ stream, texts }: Context, isOwn: boolean): string {
  const isOver = stream.isClosed || (isOwn && stream.transaction === null);
  const session =
    stream.session === undefined || (isOver && !isOwn) ? undefined : sessionText(stream.session);
  const transaction = stream.transaction && fieldsOf(stream.transaction);
  const extension = extensionText(stream.session);
  const { entries } = texts;
  const state = isOwn ? { transaction, entries } : { transaction, entries, session, extension };
  const baton = isOver ? 'null' : `"${Buffer.from(JSON.stringify(state)).toString('base64url')}"`;
  // `base_url` could direct the client to a node. It is null because any node continues a stream.
  const head = `"baton":${baton},"base_url":null`;
  if (!isOwn || session === undefined) return head;
  const more = extension === undefined ? '' : `,"extension":"${extension}"`;
  return `${head},"session":"${session}"${more}`;
}

/**
 * Reads the state of a stream from the body of a request.
 *
 * @throws {HranaError} if the baton or the session is malformed
 */
export function carriedBy(body: JsonObject): Carried {
  const { baton = null } = body;
  const fields = baton === null ? {} : parse(textOf(baton, 'baton'));
  const texts = new StoredTexts();
  for (const entry of arrayOf(fields['entries'], 'baton')) {
    const [id, sql] = arrayOf(entry, 'baton');
    texts.store(idOf(id, 'baton'), textOf(sql, 'baton'));
  }
  const isOwn = isOwnClient(body);
  const { session: text, extension } = isOwn ? body : fields;
  const fresh = isOwn ? undefined : LIBSQL_SESSION;
  const session = text === undefined ? fresh : parseSession(textOf(text, 'session'), extension);
  if (session === null) throw malformed('the state of the session is invalid');
  const hasNone = baton === null || fields['transaction'] === null;
  const transaction = hasNone ? null : transactionOf(objectOf(fields['transaction'], 'baton'));
  return { transaction, texts, session, isOwn };
}

function fieldsOf(held: SessionTransaction): object {
  const { levels } = held;
  if (held.kind === 'open') return { name: held.name, levels };
  return { levels, reason: held.reason.slice(0, REASON_LENGTH_MAX) };
}

function transactionOf({ name, levels: given = BEGUN, reason }: JsonObject): SessionTransaction {
  const levels = levelsOf(given);
  if (reason !== undefined) return { kind: 'lost', levels, reason: textOf(reason, 'baton') };
  return { kind: 'open', levels, name: textOf(name, 'baton') };
}

function levelsOf(given: unknown): Levels {
  return arrayOf(given, 'baton').map((name) => (name === null ? null : textOf(name, 'baton')));
}

/** The client of every release sends one batch with the extension `atomic`. */
function isOwnClient(body: JsonObject): boolean {
  const first: unknown = Array.isArray(body['requests']) ? body['requests'][0] : body;
  return (
    (first as { batch?: { atomic?: unknown } } | null | undefined)?.batch?.atomic !== undefined
  );
}

function parse(baton: string): JsonObject {
  try {
    return objectOf(JSON.parse(Buffer.from(baton, 'base64url').toString()), 'baton');
  } catch {
    throw malformed('the session token in the baton field is invalid');
  }
}
