import { X509Certificate } from 'node:crypto';

import { messageOf, QuorliteError } from '../../base/pure/errors.ts';

/** A client's credentials. They can also be given in a URL: `https://name:password@host:port`. */
export interface Credentials {
  /** The user to log in as. */
  readonly user?: string | undefined;
  /** The password of `user`. */
  readonly password?: string | undefined;
  /** An alternative to user and password, sent as `Authorization: Bearer`. */
  readonly token?: string | undefined;
}

/** TLS settings for `https` connections. Certificates and keys are PEM strings. */
export interface TlsOptions {
  /** The CA that signed the nodes' certificates. Default: the CAs that Node.js trusts. */
  readonly ca?: string | undefined;
  /** The client's certificate. */
  readonly cert?: string | undefined;
  /** The certificate's private key. */
  readonly key?: string | undefined;
  /** Skips verification of the server's certificate. Default false. */
  readonly insecure?: boolean | undefined;
}

/** Matches tokens that can be sent in an HTTP header. */
const TOKEN = /^[\x21-\x7e]+$/;

/**
 * Returns the value of the `Authorization` header, or an empty string without credentials.
 *
 * @throws {QuorliteError} `configuration` if the credentials are malformed. The error message never
 *   contains a password or token.
 */
export function authorizationOf({ user = '', password = '', token }: Credentials): string {
  const refuse = (reason: string): never => {
    throw new QuorliteError('configuration', `Cannot connect: ${reason}`);
  };
  if (token !== undefined) {
    if (user !== '') refuse('specify a user or a token, not both');
    if (!TOKEN.test(token)) refuse('the token has characters that are invalid in an HTTP header');
    return `Bearer ${token}`;
  }
  if (user === '') return password === '' ? '' : refuse('a password was given without a user');
  if (user.includes(':')) refuse('a user name must not contain a colon');
  return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
}

/** Validates TLS options. @throws {QuorliteError} `configuration` for a bad certificate or key */
export function checkTls({ ca, cert, key }: TlsOptions): void {
  if (ca === undefined && cert === undefined && key === undefined) return;
  try {
    // Parse the CA explicitly, because `createSecureContext` silently accepts an invalid one.
    const authority = ca === undefined ? undefined : new X509Certificate(ca).toString();
    // An `import` would make each command read Node's root certificates.
    process.getBuiltinModule('node:tls').createSecureContext({ ca: authority, cert, key });
  } catch (cause) {
    const text = `Cannot use the certificates: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}
