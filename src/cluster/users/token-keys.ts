import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { statSync } from 'node:fs';

import { checkKeyMode } from '../../base/net/tls-credentials.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { checkSettingsPaths, readPemFile } from '../../base/system/settings-file.ts';

/** A token that is not valid is tried with each key. */
const KEYS_MAX = 16;
const FILE_BYTES_MAX = 65_536;

const PEM = /-----BEGIN ([A-Z ]+)-----[^-]*-----END \1-----/g;

/** libSQL's other format: the 32 bytes of a public key, in URL-safe base64. */
const RAW = /^[\w-]{43}$/;

/** The Ed25519 keys of signed tokens. */
export interface TokenKeys {
  readonly verifying: readonly KeyObject[];
  /** The first private key of the file, or null. */
  readonly signing: KeyObject | null;
}

/**
 * Reads public and private keys in PEM, or one public key in base64.
 *
 * @throws {QuorliteError} `configuration`; the message names the file and the problem
 */
export function readTokenKeys(path: string): TokenKeys {
  try {
    checkSettingsPaths([path]);
    if (statSync(path).size > FILE_BYTES_MAX)
      throw new Error(`the file is larger than ${FILE_BYTES_MAX} bytes`);
    const keys = keysIn(readPemFile(path).trim());
    if (keys.length === 0) throw new Error('it has no key in PEM, and no public key in base64');
    if (keys.length > KEYS_MAX) throw new Error(`it has more than ${KEYS_MAX} keys`);
    const other = keys.find(({ asymmetricKeyType }) => asymmetricKeyType !== 'ed25519');
    if (other !== undefined) throw new Error(`it has a key of type ${other.asymmetricKeyType}`);
    const signing = keys.find(({ type }) => type === 'private') ?? null;
    if (signing !== null) checkKeyMode(path);
    const verifying = keys.map((key) => (key.type === 'public' ? key : createPublicKey(key)));
    return { verifying, signing };
  } catch (cause) {
    if (cause instanceof QuorliteError) throw cause;
    const remedy = 'Make a key with: openssl genpkey -algorithm ed25519 -out FILE';
    const text = `Cannot use the token keys in ${path}: ${messageOf(cause)}. ${remedy}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}

function keysIn(text: string): KeyObject[] {
  if (RAW.test(text))
    return [createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: text }, format: 'jwk' })];
  return [...text.matchAll(PEM)].map(([block, kind]) => {
    if (kind === 'PUBLIC KEY') return createPublicKey(block);
    if (kind === 'PRIVATE KEY') return createPrivateKey(block);
    throw new Error(`it has a block "${kind}", and not "PUBLIC KEY" or "PRIVATE KEY"`);
  });
}
