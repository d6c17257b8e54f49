/**
 * Spells the bytes of a name as text that is safe to show, and that leads back to those bytes. A
 * backslash is doubled. Invalid UTF-8, control characters and marks of direction become `\xNN`.
 */

import { isUtf8 } from 'node:buffer';

import { QuorliteError } from '../../base/pure/errors.ts';
import { bytesOfName, nameOfBytes } from '../tables/metadata-schema.ts';

/** Names with a character for each byte, as the core has them. */
export type BytePath = readonly string[];

/** A sequence that may be a character of UTF-8, or another byte that is not printable ASCII. */
const UNUSUAL =
  /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -~]/g;

const MISLEADING = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u;

/** Spells a name or a path of the core. */
export function spell(name: string): string {
  return name.replaceAll('\\', '\\\\').replaceAll(UNUSUAL, (sequence) => {
    const bytes = bytesOfName(sequence);
    const character = bytes.toString();
    if (isUtf8(bytes) && !MISLEADING.test(character)) return character;
    return bytes.toString('hex').replaceAll(/../g, '\\x$&');
  });
}

/** Reverses `spell`. Any other backslash stands for itself. */
export function unspell(text: string): string {
  return nameOfBytes(Buffer.from(text)).replaceAll(/\\\\|\\x[\da-fA-F]{2}/g, (escape) =>
    escape.length === 2 ? '\\' : String.fromCharCode(Number.parseInt(escape.slice(2), 16)),
  );
}

/** Splits a spelled path, whose root is the volume's. @throws {QuorliteError} `invalid-request` */
export function parseSpelledPath(text: string): BytePath {
  const names = unspell(text)
    .split('/')
    .filter((name) => name !== '' && name !== '.');
  if (!names.includes('..')) return names;
  const remedy = 'give a path within the volume, such as uploads/logo.png';
  throw new QuorliteError('invalid-request', `the path has "..": ${remedy}`);
}
