import type { Grants } from './user.ts';

/** A user for display, without the password or token hashes. */
export interface UserInfo extends Grants {
  readonly username: string;
  /** Whether the user can log in with a password. */
  readonly hasPassword: boolean;
  /** The names of the user's tokens. */
  readonly tokens: readonly string[];
}

/** Manages the users that all nodes of a cluster share. */
export interface UserDirectory {
  /** Lists the users, sorted by name. */
  list(timeoutMs: number): Promise<readonly UserInfo[]>;
  /**
   * Creates a user from the fields `password`, `perms` and `databases`.
   *
   * @throws {QuorliteError} `name-taken`; `invalid-request`, also if no user could manage users
   */
  add(username: string, fields: unknown, timeoutMs: number): Promise<UserInfo>;
  /**
   * Updates a user with a JSON Merge Patch (RFC 7396): omitted fields are kept, and null removes a
   * field.
   *
   * @throws {QuorliteError} `invalid-request`, also if no user could manage users afterwards
   */
  set(username: string, change: unknown, timeoutMs: number): Promise<UserInfo>;
  remove(username: string, timeoutMs: number): Promise<void>;
  /** Creates a token, which is returned only this once. @throws {QuorliteError} `name-taken` */
  addToken(username: string, name: string, timeoutMs: number): Promise<string>;
  removeToken(username: string, name: string, timeoutMs: number): Promise<void>;
}
