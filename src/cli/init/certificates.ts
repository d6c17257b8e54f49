/** Makes a cluster's certificates (RFC 5280). The library encodes them, and Node signs them. */

import {
  createHash,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';

import { AsnConvert, OctetString } from '@peculiar/asn1-schema';
import * as x509 from '@peculiar/asn1-x509';

/** A certificate authority: its common name, and its private key in PEM. */
export interface Signer {
  readonly name: string;
  readonly key: string;
}

/** The common name of all nodes. A certificate with another one cannot act as a node. */
export const NODE_NAME = 'quorlite-node';

/** One day. */
export const DAY_MS = 86_400_000;

/** How long a CA is valid. */
export const AUTHORITY_DAYS = 3650;

const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2';
const COMMON_NAME = '2.5.4.3';

/** Returns a new private key in PEM. */
export function generateKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  // oxlint-disable-next-line typescript/no-unnecessary-type-conversion -- for the types of Node 22
  return privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

/** Returns a certificate of the authority. All that it returns for one signer accept the same. */
export function certifyAuthority(signer: Signer): string {
  const { keyCertSign, cRLSign } = x509.KeyUsageFlags;
  const constraints = new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 });
  return certify(signer, { ...signer, days: AUTHORITY_DAYS }, [
    extension(x509.id_ce_basicConstraints, constraints, true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(keyCertSign | cRLSign), true),
  ]);
}

/** Returns a node's certificate and its new key as one text, so that one rename replaces both. */
export function certifyNode(signer: Signer, hosts: readonly string[], days: number): string {
  const key = generateKey();
  const names = hosts.map(
    (host) => new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host }),
  );
  const purposes = new x509.ExtendedKeyUsage([x509.id_kp_serverAuth, x509.id_kp_clientAuth]);
  const certificate = certify(signer, { name: NODE_NAME, key, days }, [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints(), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
    extension(x509.id_ce_extKeyUsage, purposes, false),
    extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names), false),
  ]);
  return certificate + key;
}

function certify(
  signer: Signer,
  subject: Signer & { readonly days: number },
  extensions: readonly x509.Extension[],
): string {
  const algorithm = new x509.AlgorithmIdentifier({ algorithm: ECDSA_WITH_SHA256 });
  const nowMs = 1000 * Math.floor(Date.now() / 1000);
  const subjectId = new x509.SubjectKeyIdentifier(keyIdOf(subject.key));
  const keyIdentifier = new x509.KeyIdentifier(keyIdOf(signer.key));
  const signerId = new x509.AuthorityKeyIdentifier({ keyIdentifier });
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The first byte keeps the number positive, and its encoding minimal.
    serialNumber: Uint8Array.of(1, ...randomBytes(16)).buffer,
    signature: algorithm,
    issuer: nameOf(signer.name),
    subject: nameOf(subject.name),
    // It begins a day early, for machines whose clocks are behind.
    validity: new x509.Validity({
      notBefore: new Date(nowMs - DAY_MS),
      notAfter: new Date(nowMs + subject.days * DAY_MS),
    }),
    subjectPublicKeyInfo: AsnConvert.parse(publicKeyOf(subject.key), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions([
      ...extensions,
      extension(x509.id_ce_subjectKeyIdentifier, subjectId, false),
      extension(x509.id_ce_authorityKeyIdentifier, signerId, false),
    ]),
  });
  const signature = sign('sha256', Buffer.from(AsnConvert.serialize(tbsCertificate)), signer.key);
  const certificate = new x509.Certificate({
    tbsCertificate,
    signatureAlgorithm: algorithm,
    signatureValue: Uint8Array.from(signature).buffer,
  });
  return new X509Certificate(Buffer.from(AsnConvert.serialize(certificate))).toString();
}

function extension(extnID: string, value: object, critical: boolean): x509.Extension {
  const extnValue = new OctetString(AsnConvert.serialize(value));
  return new x509.Extension({ extnID, critical, extnValue });
}

function nameOf(commonName: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: commonName });
  const attribute = new x509.AttributeTypeAndValue({ type: COMMON_NAME, value });
  return new x509.Name([new x509.RelativeDistinguishedName([attribute])]);
}

function publicKeyOf(key: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(createPublicKey(key).export({ type: 'spki', format: 'der' }));
}

function keyIdOf(key: string): ArrayBuffer {
  const hash = createHash('sha256').update(publicKeyOf(key)).digest();
  return Uint8Array.from(hash.subarray(0, 20)).buffer;
}
