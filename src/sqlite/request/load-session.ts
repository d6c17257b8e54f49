/**
 * The shell runs a load in its session if they share temporary objects. The body of that request is
 * the script, so the session's state is a parameter of its media type. The answer has the next one.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { extensionText, parseSession, type SessionState, sessionText } from './session-state.ts';

const TYPE = 'application/sql; quorlite-session=';

/** Returns the media type of a script that runs in the session with this state. */
export function typeOfSession(state: SessionState): string {
  const extension = extensionText(state);
  return TYPE + sessionText(state) + (extension === undefined ? '' : `.${extension}`);
}

/**
 * Reverses `typeOfSession`. Returns undefined for any other media type.
 *
 * @throws {QuorliteError} `invalid-request`
 */
export function sessionOfType(type: string): SessionState | undefined {
  if (!type.startsWith(TYPE)) return undefined;
  const [text = '', extension] = type.slice(TYPE.length).split('.');
  const state = parseSession(text, extension);
  if (state !== null) return state;
  throw new QuorliteError('invalid-request', 'Cannot load the script: its session is malformed');
}
