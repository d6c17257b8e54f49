/** JSON Web Tokens (RFC 7519) with Ed25519 signatures. `jose` is loaded for the first one. */

import { QuorliteError } from '../../base/pure/errors.ts';
import { type Access, accessOf, type VolumeRule } from './access.ts';
import { type Claims, claimsOf, refusal, tokenExpired } from './token-claims.ts';
import type { TokenKeys } from './token-keys.ts';
import type { Grants } from './user.ts';

/** What proxies commonly allow for a header. It has room for about a hundred names. */
const TOKEN_LENGTH_MAX = 8192;

/** The total length of the cached tokens: about 14,000 of those that a node issues. */
const CACHED_LENGTH_MAX = 4 * 1024 * 1024;

/** RFC 9864 has given the algorithm a second name. */
const ALGORITHMS = ['EdDSA', 'Ed25519'];

/** Whether a bearer token has the three parts of a signed one. */
export function looksSigned(token: string): boolean {
  return /^[\w-]+\.[\w-]*\.[\w-]*$/.test(token);
}

/** A token to sign. */
export interface Issue {
  readonly name: string;
  readonly identity: string;
  readonly readOnly: boolean;
  readonly expiresInMs: number;
}

/** Checks and signs the tokens of one node. */
export class SignedTokens {
  readonly #keys: TokenKeys;
  readonly #now: () => number;
  /** The tokens whose signature was valid, oldest first. */
  readonly #verified = new Map<string, Claims>();
  #cachedLength = 0;

  /** `now` returns the cluster's time in Unix milliseconds. */
  constructor(keys: TokenKeys, now: () => number) {
    this.#keys = keys;
    this.#now = now;
  }

  /** Returns the claims of a token that `verify` has accepted recently. */
  known(token: string): Claims | undefined {
    return this.#verified.get(token);
  }

  /** Checks the signature of a token, but not its time. @throws {AccessError} */
  async verify(token: string): Promise<Claims> {
    if (token.length > TOKEN_LENGTH_MAX)
      throw refusal(`it has more than ${TOKEN_LENGTH_MAX} characters. Name fewer databases`);
    const claims = claimsOf(await this.#payloadOf(token));
    if (!this.#verified.has(token)) this.#cachedLength += token.length;
    // A copy, because a slice would keep the whole request in memory.
    this.#verified.set(Buffer.from(token).toString(), claims);
    for (const oldest of this.#verified.keys()) {
      if (this.#cachedLength <= CACHED_LENGTH_MAX) break;
      this.#verified.delete(oldest);
      this.#cachedLength -= oldest.length;
    }
    return claims;
  }

  /** Returns what a token may do now, together with `others`. @throws {AccessError} */
  accessOf(claims: Claims, others: readonly Grants[], volumeNeeds: VolumeRule): Access {
    const { grants, identity, fromMs, untilMs } = claims;
    const nowMs = this.#now();
    if (nowMs >= untilMs) throw tokenExpired();
    if (nowMs < fromMs) throw refusal('it is not valid yet. Check the clock of its issuer');
    return {
      ...accessOf([grants, ...others], volumeNeeds),
      identityOf: (name) => (Object.hasOwn(grants.databases, name) ? identity : undefined),
      leftMs: () => untilMs - this.#now(),
    };
  }

  /** @throws {QuorliteError} `invalid-request` if the node has no private key */
  async sign({ name, identity, readOnly, expiresInMs }: Issue): Promise<string> {
    const { signing } = this.#keys;
    if (signing === null) throw cannotSign('this node has only public keys');
    const { SignJWT } = await import('jose/jwt/sign');
    return new SignJWT({ id: name, a: readOnly ? 'ro' : 'rw', quorlite: identity })
      .setProtectedHeader({ alg: 'EdDSA', typ: 'JWT' })
      .setExpirationTime(Math.ceil((this.#now() + expiresInMs) / 1000))
      .sign(signing);
  }

  /** `jwtVerify` cannot be used: it refuses the `"exp": null` that libSQL writes. */
  async #payloadOf(token: string): Promise<unknown> {
    const { compactVerify } = await import('jose/jws/compact/verify');
    for (const key of this.#keys.verifying) {
      try {
        const { payload } = await compactVerify(token, key, { algorithms: ALGORITHMS });
        return JSON.parse(Buffer.from(payload).toString());
      } catch (error) {
        const { code } = error as { readonly code?: string };
        if (code === 'ERR_JWS_SIGNATURE_VERIFICATION_FAILED') continue;
        const isOther = code === 'ERR_JOSE_ALG_NOT_ALLOWED';
        throw refusal(isOther ? 'its algorithm must be EdDSA' : 'it is no well-formed JWT');
      }
    }
    throw refusal("it was not signed with a key of this node's --jwt-key");
  }
}

/** Returns the error of a node that cannot issue tokens. */
export function cannotSign(reason: string): QuorliteError {
  const remedy = 'Give all nodes a private Ed25519 key with --jwt-key, or the option jwtKey';
  return new QuorliteError('invalid-request', `Cannot issue a token: ${reason}. ${remedy}`);
}
