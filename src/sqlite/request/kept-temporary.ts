/**
 * The leader keeps the temporary database of a session between its requests, under a random id.
 * The session's state has that id as the name of its only temporary object, of the kind `overflow`.
 * So a node that does not know of kept databases, as in release 0.8, runs none of its statements.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { hasTemporary, type SessionState } from './session-state.ts';
import { NO_OBJECTS, OVERFLOW } from './temporary-objects.ts';

/** The ids of a session that has ended. Nothing is ever kept under them. */
export const ENDED = { gone: 'gone', tooLarge: 'too large' } as const;

/** Returns the id under which the leader keeps the session's temporary database, or null. */
export function keptIdOf(session: SessionState | null | undefined): string | null {
  const first = session?.temporary?.[0];
  return first?.kind === 'overflow' && first.name !== '' ? first.name : null;
}

/** Returns `session` with another id, or with null for a session without temporary objects. */
export function withKeptId(session: SessionState, id: string | null): SessionState {
  if (id === keptIdOf(session)) return session;
  return { ...session, temporary: id === null ? NO_OBJECTS : [{ ...OVERFLOW, name: id }] };
}

/**
 * Whether temporary objects outlast the session's request. A session that remembers lost objects,
 * from a node of an earlier release, goes on losing them.
 */
export function keepsTemporary(session: SessionState | null | undefined): boolean {
  if (keptIdOf(session) !== null) return true;
  return session?.keeping !== undefined && !hasTemporary(session);
}

/**
 * Whether a request is rolled back if the temporary objects that it leaves cannot be kept.
 * `mayChange`: it has changed stored data, or has statements left. Otherwise libSQL's clients get
 * their results, because they often close the stream next, without saying so before.
 */
export function undoesUnkept(session: SessionState | undefined, mayChange: boolean): boolean {
  return session?.keeping === 'or undo' && (mayChange || !session.isLibsql);
}

/** Returns the error for a session whose temporary objects are gone. */
export function sessionEnded(reason: string): QuorliteError {
  const remedy =
    'Open a new session (in the shell, with .use). If the objects had the only copy of some ' +
    'rows, "quorlite database restore" brings those back';
  const text = `Cannot run the statement: this session has ended, because ${reason}`;
  return new QuorliteError('session-ended', `${text}. ${remedy}`);
}

/** Returns the error for a session whose temporary database has exceeded `bytesMax`. */
export function sessionTooLarge(bytesMax: number): QuorliteError {
  return sessionEnded(
    `its temporary objects exceeded the ${bytesMax} bytes that a node keeps between requests. ` +
      'Create, use and drop larger ones in one transaction',
  );
}
