/** Encodes messages and stored objects, in format version 1. See docs/internals/formats.md. */

import { ByteReader, ByteWriter, decodeText, encodeText } from '../../base/pure/bytes.ts';
import { isBytes } from '../../base/pure/realms.ts';
import type { Item } from './operations.ts';

/** Encodes a message as JSON. Fields named `value` are encoded as Base64. */
export function encodeJson(message: unknown): Uint8Array {
  // `JSON.stringify` calls a Buffer's `toJSON` before it passes the Buffer to the replacer. To get
  // the original bytes, the replacer handles the parent object instead.
  const text = JSON.stringify(message, (_name, part: { value?: unknown } | null | undefined) =>
    isBytes(part?.value) ? { ...part, value: Buffer.from(part.value).toString('base64') } : part,
  );
  return encodeText(text);
}

/** Decodes the output of `encodeJson`. @throws {SyntaxError} */
export function decodeJson(bytes: Uint8Array): unknown {
  return JSON.parse(decodeText(bytes), (name, part: unknown) =>
    name === 'value' && typeof part === 'string' ? Buffer.from(part, 'base64') : part,
  );
}

/** Encodes an object for storage. */
export function encodeItem({ version, value }: Item): Uint8Array {
  const writer = new ByteWriter().varint(version);
  return (value === null ? writer : writer.blob(value)).view();
}

/** Decodes a stored object. `bytes` is null for a key that was never written. */
export function decodeItem(key: string, bytes: Uint8Array | null): Item {
  if (bytes === null) return { key, version: 0, value: null };
  const reader = new ByteReader(bytes);
  return { key, version: reader.varint(), value: reader.left > 0 ? reader.blob() : null };
}
