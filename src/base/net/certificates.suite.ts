/**
 * Generates certificates for tests, with ECDSA P-256 keys. Implements only the parts of X.509 (RFC
 * 5280) that TLS needs.
 */
import { generateKeyPairSync, type KeyObject, randomBytes, sign } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** The fields of a test certificate. */
export interface CertificateOptions {
  readonly commonName: string;
  /** The host names and IP addresses for which it is valid. An IPv6 address has eight groups. */
  readonly names?: readonly string[];
  readonly from?: Date;
  readonly to?: Date;
}

/** A certificate and its key, in PEM format. */
export interface Issued {
  readonly cert: string;
  readonly key: string;
}

const DAY_MS = 86_400_000;

const TAGS = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  utf8: 0x0c,
  time: 0x18,
  sequence: 0x30,
  set: 0x31,
  /** The context-specific DER tags `[0]` and `[3]` of a certificate. */
  version: 0xa0,
  extensions: 0xa3,
  /** The DER tags of the two kinds of subject alternative name. */
  dnsName: 0x82,
  ipAddress: 0x87,
} as const;

const COMMON_NAME = [0x55, 0x04, 0x03];
const BASIC_CONSTRAINTS = [0x55, 0x1d, 0x13];
const ALTERNATIVE_NAME = [0x55, 0x1d, 0x11];
const ECDSA_WITH_SHA256 = [0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02];

/** A certificate authority for tests. */
export class Authority {
  readonly cert: string;
  readonly #name: string;
  readonly #key: KeyObject;

  constructor(name: string) {
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    this.#name = name;
    this.#key = privateKey;
    this.cert = this.#certificate({ commonName: name }, publicKey, true);
  }

  issue(options: CertificateOptions): Issued {
    const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
    return { cert: this.#certificate(options, publicKey, false), key };
  }

  #certificate(options: CertificateOptions, key: KeyObject, isAuthority: boolean): string {
    const { commonName, names = [], from = daysFromNow(-1), to = daysFromNow(1) } = options;
    const algorithm = der('sequence', der('oid', ECDSA_WITH_SHA256));
    const extensions = [
      extension(BASIC_CONSTRAINTS, isAuthority ? der('boolean', [0xff]) : Buffer.alloc(0)),
      ...(names.length === 0 ? [] : [extension(ALTERNATIVE_NAME, ...names.map(alternativeName))]),
    ];
    const body = der(
      'sequence',
      der('version', der('integer', [2])),
      der('integer', [1, ...randomBytes(8)]),
      algorithm,
      distinguishedName(this.#name),
      der('sequence', timeOf(from), timeOf(to)),
      distinguishedName(commonName),
      key.export({ type: 'spki', format: 'der' }),
      der('extensions', der('sequence', ...extensions)),
    );
    const signature = der('bitString', [0], sign('sha256', body, this.#key));
    const base64 = der('sequence', body, algorithm, signature).toString('base64');
    // PEM requires lines of at most 64 characters, none of them empty.
    const lines = (base64.match(/.{1,64}/g) ?? []).join('\n');
    return `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`;
  }
}

/** A temporary folder for certificate files, removed when it is disposed. */
export class CertificateFolder implements Disposable {
  readonly path: string = mkdtempSync(path.join(tmpdir(), 'quorlite-tls-'));

  /** Writes a file that only its owner can read, and returns its path. */
  write(name: string, text: string): string {
    const file = path.join(this.path, name);
    writeFileSync(file, text, { mode: 0o600 });
    return file;
  }

  /** Writes a certificate and its key to files, and returns their paths. */
  pair(name: string, { cert, key }: Issued): Issued {
    return { cert: this.write(`${name}.crt`, cert), key: this.write(`${name}.key`, key) };
  }

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

/** Returns the date `days` days from now, for certificate validity periods. */
export function daysFromNow(days: number): Date {
  return new Date(Date.now() + days * DAY_MS);
}

function distinguishedName(commonName: string): Buffer {
  if (commonName === '') return der('sequence');
  const value = der('utf8', Buffer.from(commonName));
  return der('sequence', der('set', der('sequence', der('oid', COMMON_NAME), value)));
}

function extension(oid: readonly number[], ...parts: readonly Buffer[]): Buffer {
  return der('sequence', der('oid', oid), der('octetString', der('sequence', ...parts)));
}

function alternativeName(name: string): Buffer {
  if (isIP(name) === 6)
    return der(
      'ipAddress',
      ...name.split(':').map((group) => Buffer.from(group.padStart(4, '0'), 'hex')),
    );
  return isIP(name) === 0
    ? der('dnsName', Buffer.from(name))
    : der('ipAddress', name.split('.').map(Number));
}

/** Encodes a date as a DER time in the form `YYYYMMDDHHMMSSZ`. */
function timeOf(date: Date): Buffer {
  return der('time', Buffer.from(`${date.toISOString().replaceAll(/\D/g, '').slice(0, 14)}Z`));
}

function der(
  tag: keyof typeof TAGS,
  ...parts: readonly (Uint8Array | readonly number[])[]
): Buffer {
  const content = Buffer.concat(parts.map((part) => Uint8Array.from(part)));
  const { length } = content;
  // Go's parser accepts only the shortest form of a length.
  const long = length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255];
  const size = length < 128 ? [length] : long;
  return Buffer.concat([Uint8Array.from([TAGS[tag], ...size]), content]);
}
