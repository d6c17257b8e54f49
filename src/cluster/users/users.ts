import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';

import type { ClusterSecrets } from '../../base/net/cluster-secrets.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { type Access, AccessError, accessOf, FULL_ACCESS, PENDING_ACCESS } from './access.ts';
import { LoginQueue } from './login-queue.ts';
import { provesSecret } from './machine-token.ts';
import { isPassword } from './password.ts';
import { looksSigned, type SignedTokens } from './signed-tokens.ts';
import type { Claims } from './token-claims.ts';
import { EVERYBODY, isManager, type User } from './user.ts';
import { VolumeAccess } from './volume-access.ts';

/** Maximum number of cached logins. The cache avoids checking a password on every request. */
const KNOWN_MAX = 4096;

/** A successful login. */
interface Login {
  readonly username: string;
  readonly access: Access;
}

/** What a node has beside its users. */
interface UsersOptions {
  readonly volumes?: VolumeAccess;
  /** On an installed machine, the secrets whose proof is a login. */
  readonly machineSecrets?: ClusterSecrets | undefined;
}

/** Holds the users of a node and authenticates requests. */
export class Users {
  /** Null if the node has no key for signed tokens. */
  readonly signed: SignedTokens | null;
  readonly volumes: VolumeAccess;
  readonly #own: readonly User[];
  readonly #machineSecrets: ClusterSecrets | undefined;
  #shared: readonly User[] = [];
  #byName = new Map<string, User>();
  /**
   * Cached logins, keyed by `Authorization` header. The keys are normalized, so that one user
   * cannot fill the cache or exhaust memory with headers that differ only in padding.
   */
  readonly #known = new Map<string, Login>();
  /** Password checks in progress, by `Authorization` header. Concurrent requests share one. */
  readonly #checking = new Map<string, Promise<Access>>();
  #anonymous: Access = FULL_ACCESS;
  /** True while this node is waiting for the cluster's users to be loaded. */
  #isPending = false;
  readonly #queue = new LoginQueue();

  /** `own` are the users local to this node. Without users and keys, nobody must log in. */
  constructor(
    own: readonly User[],
    signed: SignedTokens | null = null,
    { volumes = new VolumeAccess(false), machineSecrets }: UsersOptions = {},
  ) {
    this.volumes = volumes;
    this.signed = signed;
    this.#own = own;
    this.#machineSecrets = machineSecrets;
    this.#change();
  }

  /** Whether authentication is enabled. */
  get isAuthenticationEnabled(): boolean {
    return this.#anonymous !== FULL_ACCESS && this.#anonymous !== PENDING_ACCESS;
  }

  /** Whether the node or its cluster has any user. */
  get exist(): boolean {
    return this.#byName.size > 0;
  }

  /** Whether the cluster's users are still being loaded. Valid logins may be refused meanwhile. */
  get arePending(): boolean {
    return this.#isPending;
  }

  /** Whether a user that is configured locally on this node can manage the cluster's users. */
  get hasManager(): boolean {
    return this.#own.some(isManager);
  }

  /**
   * Marks the cluster's users as not loaded yet. Until they are passed to `follow`, clients do not
   * get the full access that a node without users normally grants.
   */
  expect(): void {
    this.#isPending = true;
    this.#change();
  }

  /** Sets the cluster's users. A local user overrides a cluster user of the same name. */
  follow(shared: readonly User[]): void {
    this.#isPending = false;
    this.#shared = shared;
    this.#change();
  }

  /** Whether a signed token may exist for a database, or a user has rights on its name. */
  hasTenant(database: string): boolean {
    const isNamed = ({ databases }: User): boolean => Object.hasOwn(databases, database);
    return this.signed !== null || this.#byName.values().some(isNamed);
  }

  /** Returns the user with this name, or null. */
  find(username: string): User | null {
    return this.#byName.get(username) ?? null;
  }

  /**
   * Returns a client's permissions. `authorization` is its `Authorization` header, or null if it
   * sent none. The result is a promise if a password or a signature must be checked. `address` is
   * the client's host, by which such checks take turns.
   *
   * @throws {QuorliteError} `unauthorized` for wrong credentials; `not-ready` for unknown
   * credentials while the cluster's users are still loading; `overloaded` if too many password
   * checks are waiting
   */
  accessFor(authorization: string | null, address = ''): Access | Promise<Access> {
    if (authorization === null || !this.isAuthenticationEnabled) return this.#anonymous;
    const known = this.#known.get(authorization);
    if (known !== undefined) return known.access;
    // libSQL's Rust client sends this when it has no token.
    if (/^bearer *$/i.test(authorization)) return this.#anonymous;
    const [, scheme = '', credentials = ''] = /^(\w+) +(\S+) *$/.exec(authorization) ?? [];
    switch (scheme.toLowerCase()) {
      case 'bearer':
        return this.#accessOfToken(credentials);
      case 'basic': {
        const decoded = Buffer.from(credentials, 'base64').toString();
        const canonical = `Basic ${Buffer.from(decoded).toString('base64')}`;
        return this.#known.get(canonical)?.access ?? this.#checkOnce(canonical, decoded, address);
      }
      default:
        throw wrong('the Authorization header must be Basic or Bearer');
    }
  }

  /** Whether `authorization` is a cached login. Always true when authentication is off. */
  isKnown(authorization: string | null): boolean {
    return (
      !this.isAuthenticationEnabled || (authorization !== null && this.#known.has(authorization))
    );
  }

  /**
   * Checks a password and returns the user's access.
   *
   * @throws {QuorliteError} the same errors as `accessFor`
   */
  async check(username: string, password: string, address = ''): Promise<Access> {
    const user = username === EVERYBODY ? null : this.find(username);
    const check = (): Promise<boolean> => isPassword(password, user?.password ?? null);
    if (await this.#queue.run({ address, username }, check)) return this.#accessOf(user);
    throw this.#unknown('unknown user or wrong password');
  }

  #checkOnce(authorization: string, credentials: string, address: string): Promise<Access> {
    const checking = this.#checking.get(authorization);
    if (checking !== undefined) return checking;
    const begun = this.#logIn(authorization, credentials, address).finally(() => {
      if (this.#checking.get(authorization) === begun) this.#checking.delete(authorization);
    });
    this.#checking.set(authorization, begun);
    return begun;
  }

  async #logIn(authorization: string, credentials: string, address: string): Promise<Access> {
    const colon = credentials.indexOf(':');
    const [username, password] = [credentials.slice(0, colon), credentials.slice(colon + 1)];
    const before = this.#byName;
    const access = await this.check(colon < 0 ? '' : username, password, address);
    // Do not cache the login if the users changed during the check.
    return before === this.#byName ? this.#keep(authorization, { username, access }) : access;
  }

  #accessOfToken(token: string): Access | Promise<Access> {
    // This login is not cached, because it must end when its secret is dropped.
    if (this.#machineSecrets && provesSecret(token, this.#machineSecrets)) return FULL_ACCESS;
    const { signed } = this;
    const claims = signed?.known(token);
    if (signed !== null && claims !== undefined) return this.#accessOfClaims(signed, claims);
    const user = this.#userOfToken(token);
    if (user !== null) return this.#remember(`Bearer ${token}`, user);
    if (!looksSigned(token)) throw this.#unknown('unknown token');
    if (signed === null) throw this.#unknown('unknown token. A signed token needs --jwt-key');
    return signed.verify(token).then((verified) => this.#accessOfClaims(signed, verified));
  }

  #accessOfClaims(signed: SignedTokens, claims: Claims): Access {
    const everybody = this.find(EVERYBODY);
    return signed.accessOf(claims, everybody === null ? [] : [everybody], this.volumes.forUsers);
  }

  #userOfToken(token: string): User | null {
    const hash = createHash('sha256').update(token).digest('hex');
    for (const user of this.#byName.values())
      if (user.tokens.some((one) => one.hash === hash)) return user;
    return null;
  }

  #unknown(reason: string): QuorliteError {
    if (!this.#isPending) return wrong(reason);
    return new QuorliteError('not-ready', 'this node does not know the users of its cluster yet');
  }

  #remember(authorization: string, user: User): Access {
    const { username } = user;
    return this.#keep(authorization, { username, access: this.#accessOf(user) });
  }

  #keep(authorization: string, login: Login): Access {
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.set(authorization, login);
    return login.access;
  }

  #accessOf(user: User | null): Access {
    const grants = [user, this.find(EVERYBODY)].filter((one) => one !== null);
    return accessOf(grants, this.volumes.forUsers);
  }

  #change(): void {
    const all = [...this.#shared, ...this.#own];
    const before = this.#byName;
    this.#byName = new Map(all.map((user) => [user.username, user]));
    this.#forget(before);
    const granted = this.#accessOf(null);
    const anonymous =
      granted === FULL_ACCESS ? granted : { ...granted, isAnonymous: true as const };
    if (all.length > 0) this.#anonymous = anonymous;
    else if (this.#isPending) this.#anonymous = PENDING_ACCESS;
    else this.#anonymous = this.signed === null ? FULL_ACCESS : anonymous;
  }

  /** Drops the cached logins of users that were changed or removed. `before` has the old users. */
  #forget(before: ReadonlyMap<string, User>): void {
    this.#checking.clear();
    const isChanged = (username: string): boolean =>
      !isDeepStrictEqual(before.get(username), this.#byName.get(username));
    // The permissions of the user `*` apply to everybody. If that user changed, all cached logins
    // are out of date.
    if (isChanged(EVERYBODY)) this.#known.clear();
    const changed = new Set([...before.keys()].filter(isChanged));
    for (const [authorization, { username }] of this.#known)
      if (changed.has(username)) this.#known.delete(authorization);
  }
}

function wrong(reason: string): QuorliteError {
  return new AccessError('wrong-credentials', reason);
}
