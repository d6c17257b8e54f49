import type { Grants } from './user.ts';

/** The details of a user that are safe to display. Password and token hashes are left out. */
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
   * @throws {QuorliteError} `name-taken` if the user exists; `invalid-request` if a field is
   *   invalid, or if afterwards nobody would have permission to manage users
   */
  add(username: string, fields: unknown, timeoutMs: number): Promise<UserInfo>;
  /**
   * Updates a user with a JSON Merge Patch (RFC 7396): omitted fields are kept, and null removes a
   * field.
   *
   * @throws {QuorliteError} `invalid-request` if the change is invalid, or if afterwards nobody
   *   would have permission to manage users
   */
  set(username: string, change: unknown, timeoutMs: number): Promise<UserInfo>;
  remove(username: string, timeoutMs: number): Promise<void>;
  /**
   * Creates a token and returns it. Only its hash is stored, so it cannot be retrieved later.
   *
   * @throws {QuorliteError} `name-taken`
   */
  addToken(username: string, name: string, timeoutMs: number): Promise<string>;
  removeToken(username: string, name: string, timeoutMs: number): Promise<void>;
}
