import { QuorliteError } from '../../base/pure/errors.ts';

const DAY_MS = 86_400_000;

/** A token cannot be revoked on its own, so it ends by default. */
const EXPIRES_MS = DAY_MS;
const EXPIRES_MS_MAX = 3650 * DAY_MS;

/** Options of `Databases.token`. */
export interface TokenOptions {
  /** Lets the token read and copy the database, but not write. Default: false. */
  readonly readOnly?: boolean;
  /** How long the token is valid, from one second to ten years. Default: one day. */
  readonly expiresInMs?: number;
}

/** Fills in the defaults. @throws {QuorliteError} `invalid-request` */
export function checkTokenOptions(given: unknown): Required<TokenOptions> {
  if (typeof given !== 'object' || given === null) throw refusal('the options must be an object');
  const { readOnly = false, expiresInMs = EXPIRES_MS, ...rest } = given as Record<string, unknown>;
  // A misspelled option would make a token that allows more than was meant.
  const [unknown] = Object.keys(rest);
  if (unknown !== undefined)
    throw refusal(`unknown option "${unknown.slice(0, 64)}"; expected readOnly or expiresInMs`);
  if (typeof readOnly !== 'boolean') throw refusal('"readOnly" must be true or false');
  if (typeof expiresInMs !== 'number' || !(expiresInMs >= 1000 && expiresInMs <= EXPIRES_MS_MAX))
    throw refusal(`"expiresInMs" must be from 1000 to ${EXPIRES_MS_MAX} (ten years)`);
  return { readOnly, expiresInMs };
}

function refusal(reason: string): QuorliteError {
  return new QuorliteError('invalid-request', `Cannot issue a token: ${reason}`);
}
