import { createHash } from 'node:crypto';

import { QuorliteError } from '../../base/pure/errors.ts';
import { mergePatch } from '../../base/pure/merge-patch.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';
import { isOperational, nullIf } from '../../base/system/failures.ts';
import type { WriteBarrier } from '../../database/requests/write-barrier.ts';
import type { Change } from '../catalog/ask.ts';
import { SortedMap } from '../catalog/sorted-map.ts';
import type { CatalogTable } from '../catalog/table.ts';
import { USERS_TABLE } from '../catalog/users-table.ts';
import type { UserDirectory, UserInfo } from './directory.ts';
import { hashPassword, isHashed } from './password.ts';
import { isManager, NO_GRANTS, parseUser, type User } from './user.ts';
import type { Users } from './users.ts';

const TOKEN_BYTES = 32;

/** Maximum number of attempts to update a user when concurrent changes get in the way. */
const TRIES_MAX = 5;

/** A user in the catalog. */
type Row = readonly [name: string, document: string];

/** The catalog operations that `CatalogUsers` uses. */
export interface UsersParts {
  readonly table: CatalogTable;
  readonly barrier: WriteBarrier;
  /** Waits until this node's copy of the catalog is up to date, and reloads the users from it. */
  readonly catchUp: (timeoutMs: number) => Promise<void>;
}

/** Manages the users stored in the catalog, and keeps this node's user list in sync. */
export class CatalogUsers implements UserDirectory {
  readonly #users: Users;
  readonly #random: Random;
  readonly #parts: () => UsersParts;
  /** Each user's JSON document, by user name. */
  #documents = new SortedMap<string, string>();
  #parsed = new SortedMap<string, User>();
  #hasFollowed = false;

  constructor(users: Users, random: Random, parts: () => UsersParts) {
    this.#users = users;
    this.#random = random;
    this.#parts = parts;
    users.expect();
  }

  /** Applies the users read from the catalog. Returns whether they changed. */
  follow(documents: SortedMap<string, string>): boolean {
    const names = documents.changedSince(this.#documents);
    this.#documents = documents;
    const parse = (name: string): User | undefined =>
      documents.has(name) ? this.#read(name) : undefined;
    this.#parsed = this.#parsed.with(names.map((name) => [name, parse(name)]));
    if (names.length > 0 || !this.#hasFollowed) this.#users.follow([...this.#parsed.values()]);
    this.#hasFollowed = true;
    return names.length > 0;
  }

  async list(timeoutMs: number): Promise<readonly UserInfo[]> {
    await this.#parts().catchUp(timeoutMs);
    return Array.from(this.#parsed.values(), infoOf);
  }

  async add(username: string, fields: unknown, timeoutMs: number): Promise<UserInfo> {
    const given = await withHash(username, fields);
    return this.#change(username, timeoutMs, (old) => {
      if (old === null) return parseUser(mergePatch({}, given));
      throw new QuorliteError('name-taken', `the user ${username} already exists`);
    });
  }

  async set(username: string, change: unknown, timeoutMs: number): Promise<UserInfo> {
    const given = await withHash(username, change);
    return this.#change(username, timeoutMs, (old) =>
      parseUser(mergePatch(existing(old, username), given)),
    );
  }

  async remove(username: string, timeoutMs: number): Promise<void> {
    await this.#change(username, timeoutMs, (old) => {
      if (old === null) throw unknown(username);
      return null;
    });
  }

  async addToken(username: string, name: string, timeoutMs: number): Promise<string> {
    if (name === '' || name.length > 128)
      throw new QuorliteError('invalid-request', 'a token needs a name of 1 to 128 characters');
    const token = Buffer.from(hexadecimal(this.#random, 2 * TOKEN_BYTES), 'hex').toString(
      'base64url',
    );
    const hash = createHash('sha256').update(token).digest('hex');
    await this.#change(username, timeoutMs, (old) => {
      const user = existing(old, username);
      if (!user.tokens.some((one) => one.name === name))
        return { ...user, tokens: [...user.tokens, { name, hash }] };
      throw new QuorliteError('name-taken', `${username} already has a token named ${name}`);
    });
    return token;
  }

  async removeToken(username: string, name: string, timeoutMs: number): Promise<void> {
    await this.#change(username, timeoutMs, (old) => {
      const user = existing(old, username);
      const tokens = user.tokens.filter((one) => one.name !== name);
      if (tokens.length < user.tokens.length) return { ...user, tokens };
      throw new QuorliteError('invalid-request', `${username} has no token ${name}`);
    });
  }

  /** Updates a user with compare-and-swap. If `change` returns null, the user is removed. */
  async #change(
    username: string,
    timeoutMs: number,
    change: (old: string | null) => User | null,
  ): Promise<UserInfo> {
    const { table, barrier, catchUp } = this.#parts();
    await barrier.pass(timeoutMs);
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      await catchUp(timeoutMs);
      const before = this.#documents.get(username) ?? null;
      const user = change(before);
      const manager = this.#managerBeside(username, user);
      const after = user === null ? null : JSON.stringify({ ...user, username: undefined });
      const { rowsAffected } = await table.change(
        [USERS_TABLE, updateOf({ username, before, after, manager })],
        timeoutMs,
      );
      if (rowsAffected === 0) continue;
      // The change is committed, so it has succeeded even if this node cannot apply it yet.
      await catchUp(timeoutMs).catch(nullIf(isOperational));
      return infoOf(user ?? parseUser({ username }));
    }
    throw new QuorliteError('overloaded', `the user ${username} is being changed concurrently`);
  }

  /**
   * Checks that an administrator would remain if the account `username` were replaced by `user`, or
   * deleted if `user` is null.
   *
   * If the check relies on another administrator in the `users` table, returns that row, so that
   * the caller can detect a concurrent change to it. Otherwise returns null.
   *
   * @throws {QuorliteError} `invalid-request` if no administrator would remain
   */
  #managerBeside(username: string, user: User | null): Row | null {
    if (this.#users.hasManager || (user !== null && isManager(user))) return null;
    const others = [...this.#documents.entries()].filter(([name]) => name !== username);
    const manager = others.find(([name]) => isManager(this.#read(name)));
    if (manager !== undefined) return manager;
    throw new QuorliteError(
      'invalid-request',
      'no administrator would remain: first add a user with a password and the permission "all"',
    );
  }

  #read(username: string): User {
    try {
      return existing(this.#documents.get(username) ?? null, username);
    } catch (cause) {
      if (!(cause instanceof QuorliteError)) throw cause;
      // A newer quorlite release stored rights that this release does not know. Deny all access.
      return { username, password: null, tokens: [], ...NO_GRANTS };
    }
  }
}

/**
 * Builds the SQL statement that adds, changes or removes a user. The statement has no effect if the
 * user's row has changed since it was read.
 *
 * `manager`, if given, is the row of another user who is an administrator. A change or removal also
 * has no effect if that row has changed. This ensures that at least one administrator remains.
 */
function updateOf({
  username,
  before,
  after,
  manager,
}: {
  readonly username: string;
  readonly before: string | null;
  readonly after: string | null;
  readonly manager: Row | null;
}): Change {
  if (before === null)
    return [
      'INSERT INTO users(name, document) VALUES (?, ?) ON CONFLICT DO NOTHING',
      username,
      after,
    ];
  const isUnchanged = `name = ?1 AND document = ?2 AND
    (?3 IS NULL OR EXISTS (SELECT 1 FROM users WHERE name = ?3 AND document = ?4))`;
  const known = [username, before, ...(manager ?? [null, null])];
  if (after === null) return [`DELETE FROM users WHERE ${isUnchanged}`, ...known];
  return [`UPDATE users SET document = ?5 WHERE ${isUnchanged}`, ...known, after];
}

/**
 * Parses a user's JSON document.
 * @throws {QuorliteError} `invalid-request` if it is missing or has rights unknown to this version
 */
function existing(document: string | null, username: string): User {
  if (document === null) throw unknown(username);
  return parseUser({ ...(JSON.parse(document) as object), username });
}

function unknown(username: string): QuorliteError {
  return new QuorliteError('invalid-request', `the cluster stores no user named ${username}`);
}

/** Validates a user's fields and replaces a plain password with its hash. */
async function withHash(username: string, given: unknown): Promise<object> {
  if (typeof given !== 'object' || given === null || 'tokens' in given)
    throw new QuorliteError(
      'invalid-request',
      'user settings must be an object and must not include "tokens"; add tokens separately',
    );
  const fields = { ...given, username };
  const { password } = parseUser(mergePatch({}, fields));
  if (password === null || isHashed(password)) return fields;
  return { ...fields, password: await hashPassword(password) };
}

function infoOf({ username, perms, databases, password, tokens }: User): UserInfo {
  const names = tokens.map(({ name }) => name);
  return { username, perms, databases, hasPassword: password !== null, tokens: names };
}
