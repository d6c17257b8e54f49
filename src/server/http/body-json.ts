import { QuorliteError } from '../../base/pure/errors.ts';

/**
 * Default size limit of a JSON body, because a large one could be slow to parse. It has room for
 * the longest patterns of a volume or of a sink.
 */
export const BYTES_MAX: number = 256 * 1024;

/** The limit of a body that holds only a node's id. */
const ID_BYTES_MAX = 4096;

/** Returns the node id from a `DELETE /remove` body, `{"id":"…"}`, or null for any other body. */
export function parseRemove(body: Buffer): string | null {
  const document = body.length > ID_BYTES_MAX ? null : parseObject(body);
  if (document === null || Object.keys(document).length !== 1) return null;
  const id = document['id'];
  return typeof id === 'string' ? id : null;
}

/**
 * Parses the body of `POST /leader`. Returns the id of the node that should become leader (null if
 * any node will do), or the error message for a 400 response.
 */
export function parseStepdown(
  body: Buffer,
  contentType: string,
): { readonly id: string | null; readonly error?: undefined } | { readonly error: string } {
  // rqlite reads the body only with exactly this content type.
  if (contentType !== 'application/json' || body.length === 0) return { id: null };
  const document = body.length > ID_BYTES_MAX ? null : parseObject(body);
  const id = document?.['id'] ?? '';
  if (document === null || typeof id !== 'string') {
    return { error: 'invalid JSON: an object like {"id":"node2"} is expected' };
  }
  return { id: id === '' ? null : id };
}

/**
 * Parses a small JSON body. Returns null if it is malformed or not an object.
 *
 * @throws {QuorliteError} `too-large`
 */
export function parseObject(
  body: Buffer,
  bytesMax: number = BYTES_MAX,
): Readonly<Record<string, unknown>> | null {
  if (body.length > bytesMax) {
    const reason = `it has ${body.length} bytes, and the limit is ${bytesMax}`;
    throw new QuorliteError('too-large', `Cannot read the request's body: ${reason}. Send less`);
  }
  try {
    const document: unknown = JSON.parse(body.toString());
    if (typeof document !== 'object' || document === null || Array.isArray(document)) return null;
    return document as Readonly<Record<string, unknown>>;
  } catch {
    // Malformed JSON: the caller responds with 400.
    return null;
  }
}
