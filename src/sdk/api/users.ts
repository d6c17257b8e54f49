import type { UserInfo } from '../../cluster/users/directory.ts';
import type { Permission } from '../../cluster/users/permission.ts';

export type { UserInfo };

/**
 * A user's rights on a database: a list of permissions for the whole database, or an object that
 * can also grant permissions per table.
 */
export type DatabaseRights =
  | readonly Permission[]
  | {
      readonly perms?: readonly Permission[] | null;
      readonly tables?: Readonly<Record<string, readonly Permission[] | null>> | null;
    };

/** The editable fields of a user. An omitted field is unchanged, and null clears a field. */
export interface UserFields {
  /** A user without a password can only authenticate with tokens. */
  readonly password?: string | null;
  /** Permissions that apply to every database and to the cluster. */
  readonly perms?: readonly Permission[] | null;
  /**
   * The user's rights, keyed by database name. A list of permissions replaces the user's existing
   * rights on that database. An object `{ perms, tables }` changes only the entries it contains.
   */
  readonly databases?: Readonly<Record<string, DatabaseRights | null>> | null;
}

/**
 * Manages the users of the cluster. Once a user exists, network clients must authenticate; programs
 * that embed the database need not. The user `*` stands for all clients, including anonymous ones.
 * See docs/reference/security.md.
 */
export interface Users {
  /**
   * Returns all users, sorted by name.
   *
   * @example
   * const names = (await db.users.list()).map(({ username }) => username);
   */
  list(): Promise<readonly UserInfo[]>;

  /**
   * Creates a user.
   *
   * @throws {QuorliteError} `name-taken` if the user exists; `invalid-request` if a field is
   *   invalid, or if afterwards nobody could log in with permission to manage users
   *
   * @example
   * await db.users.add('app', { databases: { shop: ['query', 'execute'] } });
   * const token = await db.users.addToken('app', 'server-1');
   */
  add(name: string, fields?: UserFields): Promise<UserInfo>;

  /**
   * Updates the given fields, effective from the next request, and returns the updated user.
   *
   * @throws {QuorliteError} `invalid-request`, for example if afterwards nobody could log in with
   *   permission to manage users
   *
   * @example
   * await db.users.add('ann', { password: 'correct horse', perms: ['query'] });
   * const tables = { city: ['execute'] } as const;
   * const { databases } = await db.users.set('ann', { databases: { main: { tables } } });
   */
  set(name: string, change: UserFields): Promise<UserInfo>;

  /**
   * Removes a user and revokes the user's tokens.
   *
   * @throws {QuorliteError} `invalid-request`, for example if afterwards nobody could log in with
   *   permission to manage users
   *
   * @example
   * await db.users.add('bob', { password: 'correct horse' });
   * await db.users.remove('bob');
   */
  remove(name: string): Promise<void>;

  /**
   * Creates an access token that the user `name` can use instead of a password. `token` is a label
   * for it, such as 'monthly'. Returns the token's secret value, which cannot be retrieved later.
   *
   * @throws {QuorliteError} `name-taken` if the user already has a token with this name
   *
   * @example
   * await db.users.add('report', { perms: ['query'] });
   * const token = await db.users.addToken('report', 'monthly');
   * await using remote = connect({ nodes: ['http://127.0.0.1:4001'], token });
   * const cities = await remote.query`SELECT name FROM city`;
   */
  addToken(name: string, token: string): Promise<string>;

  /**
   * Revokes an access token of the user `name`. `token` is the label that was given to `addToken`.
   *
   * @throws {QuorliteError} `invalid-request`, for example if afterwards nobody could log in with
   *   permission to manage users
   *
   * @example
   * await db.users.add('shop', { perms: ['query'] });
   * await db.users.addToken('shop', 'server-1');
   * await db.users.removeToken('shop', 'server-1');
   */
  removeToken(name: string, token: string): Promise<void>;
}
