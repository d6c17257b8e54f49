import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import { statSync } from 'node:fs';
import { createSecureContext, type SecureContext } from 'node:tls';

import { messageOf, QuorliteError } from '../pure/errors.ts';
import type { Logger } from '../pure/logger.ts';
import { readPemFile } from '../system/settings-file.ts';

/** Paths of the TLS certificate and key files, in PEM format. */
export interface CertificateFiles {
  /** This node's certificate, followed by any intermediate certificates. */
  readonly cert: string;
  /** The certificate's private key. */
  readonly key: string;
  /** The trusted CA certificates; null uses the default CAs of Node.js. */
  readonly ca: string | null;
}

/** The loaded contents of the certificate files. */
export interface Credentials {
  readonly cert: Buffer;
  readonly key: Buffer;
  readonly ca: Buffer | undefined;
  readonly context: SecureContext;
}

/** Minimum interval between checks for changed files. Only new connections trigger a check. */
const CHECK_INTERVAL_MS = 1_000;

/** Permission bits that a private key file must not have: any access by group or others. */
const FORBIDDEN_MODE = 0o077;
/**
 * Permission bits that a private key file must not have if root owns it. The group may read such a
 * file, because that is how Kubernetes gives a non-root process access to a mounted secret.
 */
const FORBIDDEN_MODE_FOR_ROOT = 0o037;

/**
 * Holds this node's certificate and reloads it when its files change. If the new files are invalid,
 * it logs the error once and keeps the previous certificate.
 */
export class CredentialStore {
  readonly files: CertificateFiles;
  readonly #logger: Logger;
  #credentials: Credentials;
  #stamp: string;
  #checkedAtMs = performance.now();

  /** @throws {QuorliteError} `configuration` when the files cannot be used */
  constructor(files: CertificateFiles, logger: Logger) {
    this.files = files;
    this.#logger = logger;
    this.#stamp = stampOf(files);
    this.#credentials = readCredentials(files);
    this.#warnOfDates();
  }

  /** The credentials to use for a new connection, reloaded if the files have changed. */
  get current(): Credentials {
    const now = performance.now();
    if (now - this.#checkedAtMs >= CHECK_INTERVAL_MS) {
      this.#checkedAtMs = now;
      this.#reloadIfChanged();
    }
    return this.#credentials;
  }

  #reloadIfChanged(): void {
    // Record the files' metadata before reading them. If they change during the read, the next
    // check then sees a difference and reloads them.
    const stamp = stampOf(this.files);
    if (stamp === this.#stamp) return;
    this.#stamp = stamp;
    const { cert } = this.files;
    try {
      this.#credentials = readCredentials(this.files);
      this.#logger.info?.('Reloaded the TLS certificate for new connections', { cert });
      this.#warnOfDates();
    } catch (error) {
      const reason = messageOf(error);
      this.#logger.error?.('Cannot load the new certificate; keeping the old one', {
        cert,
        reason,
      });
    }
  }

  #warnOfDates(): void {
    const problem = dateProblem(new X509Certificate(this.#credentials.cert));
    if (problem === null) return;
    const text = 'Clients and peers will reject the certificate of this node';
    this.#logger.warn?.(text, { cert: this.files.cert, reason: `the certificate ${problem}` });
  }
}

/** Returns `expired on …` or `is not valid before …`, or null if `certificate` is valid now. */
export function dateProblem(certificate: X509Certificate): string | null {
  const now = new Date();
  const { validFromDate, validToDate } = certificate;
  if (validToDate < now) return `expired on ${validToDate.toISOString()}`;
  if (validFromDate > now) return `is not valid before ${validFromDate.toISOString()}`;
  return null;
}

/**
 * Returns a fingerprint of the certificate files. The fingerprint changes whenever the content,
 * permissions or symlink target of one of the files changes.
 */
function stampOf({ cert, key, ca }: CertificateFiles): string {
  const stamps = [cert, key, ca].map((path) => {
    if (path === null) return '';
    try {
      const status = statSync(path, { bigint: true });
      return `${status.ino}-${status.size}-${status.mtimeNs}-${status.mode}-${status.ctimeNs}`;
    } catch (error) {
      // There is no need to throw. The caller reports the problem when it tries to read the file.
      return messageOf(error);
    }
  });
  return stamps.join();
}

function readCredentials(files: CertificateFiles): Credentials {
  const cert = readPem(files.cert, 'certificate');
  const key = readPem(files.key, 'private key');
  const certificate = parse(files.cert, 'certificate', () => new X509Certificate(cert));
  const privateKey = parse(files.key, 'private key', () => createPrivateKey(key));
  checkKey(files, certificate, privateKey);
  const ca = files.ca === null ? undefined : readPem(files.ca, 'CA certificate');
  if (ca !== undefined && files.ca !== null) {
    parse(files.ca, 'CA certificate', () => new X509Certificate(ca));
  }
  const context = parse(files.cert, 'certificate', () => createSecureContext({ cert, key, ca }));
  return { cert, key, ca, context };
}

function checkKey(files: CertificateFiles, certificate: X509Certificate, key: KeyObject): void {
  if (!certificate.checkPrivateKey(key)) {
    const text = `the key does not match the certificate ${files.cert}. Use the matching key`;
    throw unusable(files.key, 'private key', text);
  }
  checkKeyMode(files.key);
}

/** @throws {QuorliteError} `configuration` if other users can access the private key in `path` */
export function checkKeyMode(path: string): void {
  // Windows has no POSIX permission bits.
  if (process.platform === 'win32') return;
  const { mode, uid } = statSync(path);
  if ((mode & (uid === 0 ? FORBIDDEN_MODE_FOR_ROOT : FORBIDDEN_MODE)) === 0) return;
  const remedy = `run chmod 600 ${path}, or mount a Kubernetes Secret with defaultMode 0440`;
  const reason = `other users can access the key file; ${remedy}`;
  throw unusable(path, 'private key', reason);
}

function readPem(path: string, what: string): Buffer {
  return parse(path, what, () => Buffer.from(readPemFile(path), 'latin1'));
}

function parse<T>(path: string, what: string, make: () => T): T {
  try {
    return make();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    let reason = messageOf(error);
    if (code === 'ENOENT') reason = 'there is no such file';
    else if (code === 'ERR_MISSING_PASSPHRASE')
      reason = 'encrypted private keys are not supported. Remove the passphrase from the key';
    else if (code?.startsWith('ERR_OSSL') === true)
      reason = `the file is not in PEM format (${reason})`;
    throw unusable(path, what, reason);
  }
}

function unusable(path: string, what: string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot use ${path} as ${what}: ${reason}`);
}
