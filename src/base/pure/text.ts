import { equalBytes } from './bytes.ts';

/** Keeps a leading byte order mark, so that data is returned unchanged. */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * Up to this length, decoding ASCII in a loop is faster than calling TextDecoder. The measured
 * break-even point is 32 to 48 bytes.
 */
const LOOP_BYTES_MAX = 32;

/** Number of slots in the cache of decoded strings. Each holds the last string hashed to it. */
const MEMO_SLOTS = 256;
const MEMO_BYTES_MAX = 1024;

const memoBytes: (Uint8Array | undefined)[] = Array.from({ length: MEMO_SLOTS });
const memoTexts: string[] = Array.from({ length: MEMO_SLOTS }, () => '');

/**
 * Decodes UTF-8, returning a cached string for recently seen bytes. Comparing bytes is cheaper than
 * decoding, and V8 does not have to hash a reused string again for Map lookups.
 */
export function knownTextOf(bytes: Uint8Array): string {
  const length = bytes.length;
  if (length > MEMO_BYTES_MAX) return decoder.decode(bytes);
  const last = bytes[length - 1] ?? 0;
  const middle = bytes[length >> 1] ?? 0;
  const slot = (length * 31 + middle * 7 + last + (bytes[length - 3] ?? 0) * 13) % MEMO_SLOTS;
  const known = memoBytes[slot];
  if (known !== undefined && equalBytes(known, bytes)) return memoTexts[slot] ?? '';
  const text = decoder.decode(bytes);
  memoBytes[slot] = bytes.slice();
  memoTexts[slot] = text;
  return text;
}

/** Lowercases ASCII letters only, as SQLite does when it compares names. */
export function foldName(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

/** Decodes UTF-8, with a fast path for short ASCII strings, which are the most common. */
export function textOf(bytes: Uint8Array): string {
  const length = bytes.length;
  if (length > LOOP_BYTES_MAX) return decoder.decode(bytes);
  let text = '';
  for (let at = 0; at < length; at++) {
    const code = bytes[at] ?? 128;
    if (code >= 128) return decoder.decode(bytes);
    text += String.fromCharCode(code);
  }
  return text;
}
