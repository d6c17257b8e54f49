/** AES-256-GCM with a random nonce. */

import { createCipheriv, createDecipheriv } from 'node:crypto';

import { encodeText } from '../../base/pure/bytes.ts';
import { hexadecimal, type Random } from '../../base/pure/prng.ts';

const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Returns the nonce, the ciphertext and the tag, in pieces. */
export function encrypt(
  key: Uint8Array,
  pieces: readonly Uint8Array[],
  label: string,
  random: Random,
): Buffer[] {
  const nonce = Buffer.from(hexadecimal(random, 2 * NONCE_BYTES), 'hex');
  const cipher = createCipheriv('aes-256-gcm', key, nonce).setAAD(encodeText(label));
  return [nonce, ...pieces.map((one) => cipher.update(one)), cipher.final(), cipher.getAuthTag()];
}

/** Reverses `encrypt`. Returns null if the key, the label or any byte differs. */
export function decrypt(key: Uint8Array, sealed: Uint8Array, label: string): Uint8Array | null {
  if (sealed.length < NONCE_BYTES + TAG_BYTES) return null;
  const cipher = createDecipheriv('aes-256-gcm', key, sealed.subarray(0, NONCE_BYTES));
  cipher.setAAD(encodeText(label)).setAuthTag(sealed.subarray(-TAG_BYTES));
  const bytes = cipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES));
  try {
    cipher.final();
    return bytes;
  } catch {
    // The tag does not match.
    return null;
  }
}
