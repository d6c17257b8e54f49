import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import type { TLSSocket } from 'node:tls';

import { messageOf } from '../pure/errors.ts';
import { dateProblem } from './tls-credentials.ts';

/** The names required in the remote certificate. A null field is not checked. */
export interface Expected {
  /** A host name or an IP address. */
  readonly name: string | null;
  /** The subject's common name, which must match exactly. */
  readonly commonName: string | null;
}

/** Readable messages for connection errors, keyed by error code. */
const ERRORS: Readonly<Record<string, string>> = {
  ERR_SSL_WRONG_VERSION_NUMBER: 'the other side does not use TLS, and this node does',
  ERR_SSL_HTTP_REQUEST: 'the other side does not use TLS, and this node does',
  ERR_TLS_HANDSHAKE_TIMEOUT: 'the TLS handshake timed out',
};

/**
 * Returns null if the remote certificate is acceptable, or else an error message. Call this
 * function after the handshake, before trusting any data from the socket.
 */
export function certificateProblem(socket: TLSSocket, expected: Expected): string | null {
  const certificate = socket.getPeerX509Certificate();
  // Check this first: Node reports a resumed session as authorized even without a certificate.
  if (certificate === undefined) return 'no certificate was presented';
  if (!socket.authorized) return chainProblem(certificate, String(socket.authorizationError));
  const { name, commonName } = expected;
  if (name !== null && !isFor(certificate, name)) {
    const text = `the remote certificate is for ${namesIn(certificate)}, expected ${name}`;
    return `${text}; to accept a different name, set --peer-verify-name`;
  }
  const { CN: found = 'missing' } = certificate.toLegacyObject().subject;
  if (commonName === null || found === commonName) return null;
  return `the common name of the remote certificate is ${String(found)}, expected ${commonName}`;
}

/** Returns a readable message for a TLS or socket error. */
export function connectionProblem(error: Error): string {
  const code = 'code' in error ? String(error.code) : '';
  return ERRORS[code] ?? messageOf(error);
}

function isFor(certificate: X509Certificate, name: string): boolean {
  const found = isIP(name) === 0 ? certificate.checkHost(name) : certificate.checkIP(name);
  return found !== undefined;
}

/** Lists a certificate's alternative names (`db1.example, 10.0.0.1`), or else its subject. */
function namesIn(certificate: X509Certificate): string {
  const { subjectAltName, subject } = certificate;
  return subjectAltName?.replaceAll(/\b(?:DNS|IP Address):/g, '') ?? oneLine(subject);
}

function chainProblem(certificate: X509Certificate, code: string): string {
  const dates = dateProblem(certificate);
  if (dates !== null) return `the remote certificate ${dates}`;
  if (code === 'INVALID_PURPOSE') {
    return 'the remote certificate has the wrong key usage; it needs serverAuth and clientAuth';
  }
  const issuer = oneLine(certificate.issuer);
  return `the remote certificate was issued by an untrusted authority: ${issuer} (${code})`;
}

/** Formats a subject or issuer. Contrary to its types, Node 24 gives undefined if it is empty. */
function oneLine(name: string | undefined): string {
  return name === undefined || name === '' ? 'an empty name' : name.replaceAll('\n', ', ');
}
