/** A small JSON file with the fields `format`, `sum` and `state`. */

import { decodeText, encodeText } from '../pure/bytes.ts';
import { checksum } from './crc.ts';

/** Returns the bytes of the file. */
export function encodeStateFile(format: number, state: unknown): Uint8Array {
  const sum = checksum(encodeText(JSON.stringify(state)));
  return encodeText(`${JSON.stringify({ format, sum, state })}\n`);
}

/** Returns the state, or null if the bytes are damaged or have another format. */
export function decodeStateFile(format: number, bytes: Uint8Array): unknown {
  try {
    const file = JSON.parse(decodeText(bytes)) as { readonly state?: unknown } | null;
    if (file?.state === undefined) return null;
    return Buffer.compare(bytes, encodeStateFile(format, file.state)) === 0 ? file.state : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  }
}
