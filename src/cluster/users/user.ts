import { QuorliteError } from '../../base/pure/errors.ts';
import { isHashed } from './password.ts';
import {
  DATABASE_PERMISSIONS,
  type Permission,
  PERMISSIONS,
  TABLE_PERMISSIONS,
} from './permission.ts';

/** What a user may do with one database. */
export interface DatabaseGrant {
  readonly perms: readonly Permission[];
  /** Permissions on individual tables, by table name. They apply in addition to `perms`. */
  readonly tables: Readonly<Record<string, readonly Permission[]>>;
}

/** The permissions granted to a user. */
export interface Grants {
  /** Permissions on the cluster and on every database. */
  readonly perms: readonly Permission[];
  readonly databases: Readonly<Record<string, DatabaseGrant>>;
}

/** A bearer token: a long random string that authenticates an application as a user. */
export interface Token {
  /** A label that identifies the token to administrators. */
  readonly name: string;
  /** The SHA-256 hash of the token, in hexadecimal. */
  readonly hash: string;
}

/** A user account, as stored in the cluster or in an rqlite authentication file. */
export interface User extends Grants {
  readonly username: string;
  /** The password, as plain text or as a hash from `hashPassword`. Null if the user has none. */
  readonly password: string | null;
  readonly tokens: readonly Token[];
}

/** The special user whose permissions apply to all clients, including anonymous ones. */
export const EVERYBODY = '*';

/** An empty set of permissions. */
export const NO_GRANTS: Grants = { perms: [], databases: {} };

/** Whether this user has permission to manage users, and also has a way to log in. */
export function isManager({ username, perms, password, tokens }: User): boolean {
  const canAsk = username === EVERYBODY || password !== null || tokens.length > 0;
  return canAsk && (perms.includes('all') || perms.includes('users'));
}

const NAME_LENGTH_MAX = 128;

type Fields = Readonly<Record<string, unknown>>;

/**
 * Validates the fields of a user, such as `{"username":"ann","password":"…","perms":["query"]}`.
 *
 * @throws {QuorliteError} `invalid-request`; the message names the field and its valid values
 */
export function parseUser(given: unknown): User {
  const fields = fieldsOf(given, 'a user');
  const { username, password = null, tokens = [] } = fields;
  onlyFields(fields, ['username', 'password', 'perms', 'databases', 'tokens'], 'a user');
  if (typeof username !== 'string' || !isName(username))
    throw malformed(
      `"username" must have 1 to ${NAME_LENGTH_MAX} characters, and no ":" or control characters`,
    );
  const what = `the user ${username}`;
  if (password !== null && (typeof password !== 'string' || password === ''))
    throw malformed(`"password" of ${what} must be a non-empty string`);
  if (password?.startsWith('$scrypt$') === true && !isHashed(password))
    throw malformed(
      `the password hash of ${what} is malformed or too short, ` +
        'or its scrypt parameters need too much memory',
    );
  return {
    username,
    password,
    ...parseGrants(fields, what),
    tokens: listOf(tokens, 'tokens').map((token) => parseToken(token, what)),
  };
}

/**
 * Validates the fields `perms` and `databases`. `what` tells error messages whose permissions these
 * are, for example "the user ann".
 *
 * @throws {QuorliteError} `invalid-request`
 */
export function parseGrants({ perms = [], databases = {} }: Fields, what: string): Grants {
  const entries = Object.entries(fieldsOf(databases, `"databases" of ${what}`));
  return {
    perms: permissionsOf(perms, PERMISSIONS, what),
    databases: Object.fromEntries(
      entries.map(([name, grant]) => [name, parseDatabase(grant, `${what} for database ${name}`)]),
    ),
  };
}

/** Parses a database grant: `["query"]`, or `{"perms":[],"tables":{"city":["query"]}}`. */
function parseDatabase(given: unknown, what: string): DatabaseGrant {
  const fields = Array.isArray(given) ? { perms: given } : fieldsOf(given, what);
  onlyFields(fields, ['perms', 'tables'], what);
  const { perms = [], tables = {} } = fields;
  const entries = Object.entries(fieldsOf(tables, `"tables" of ${what}`));
  return {
    perms: permissionsOf(perms, DATABASE_PERMISSIONS, what),
    tables: Object.fromEntries(
      entries.map(([table, of]) => [
        table,
        permissionsOf(of, TABLE_PERMISSIONS, `${what}, table ${table}`),
      ]),
    ),
  };
}

function parseToken(given: unknown, what: string): Token {
  const { name, hash } = fieldsOf(given, `a token of ${what}`);
  if (typeof name === 'string' && typeof hash === 'string' && /^[\da-f]{64}$/.test(hash))
    return { name, hash };
  throw malformed(`a token of ${what} needs a "name" and a "hash" (SHA-256 in hexadecimal)`);
}

function permissionsOf(
  given: unknown,
  possible: readonly Permission[],
  what: string,
): readonly Permission[] {
  return listOf(given, `permissions of ${what}`).map((name) => {
    const found = possible.find((permission) => permission === name);
    if (found !== undefined) return found;
    const list = possible.join(', ');
    throw malformed(
      `unknown permission ${JSON.stringify(name)} of ${what}; expected one of ${list}`,
    );
  });
}

function isName(text: string): boolean {
  return text.length <= NAME_LENGTH_MAX && /^[^:\p{Cc}]+$/u.test(text);
}

function fieldsOf(given: unknown, what: string): Fields {
  if (typeof given === 'object' && given !== null && !Array.isArray(given)) return given as Fields;
  throw malformed(`${what} must be an object`);
}

function onlyFields(given: Fields, known: readonly string[], what: string): void {
  const unknown = Object.keys(given).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  throw malformed(`unknown field "${unknown}" of ${what}; expected one of ${known.join(', ')}`);
}

function listOf(given: unknown, what: string): readonly unknown[] {
  if (Array.isArray(given)) return given as readonly unknown[];
  throw malformed(`${what} must be a list`);
}

function malformed(text: string): QuorliteError {
  return new QuorliteError('invalid-request', text);
}
