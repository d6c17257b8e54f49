import { decodeText, encodeText } from '../../base/pure/bytes.ts';

/** The first byte of an encoded failure. Normal results never start with it, in any format. */
const FAILURE_MARK = 0;

/** Encodes an error that fails the whole request. It is sent in place of the statement results. */
export function encodeReplyFailure(message: string): Uint8Array {
  const text = encodeText(message);
  const bytes = new Uint8Array(1 + text.length);
  bytes[0] = FAILURE_MARK;
  bytes.set(text, 1);
  return bytes;
}

/**
 * Returns the error message if `bytes` encode a failure of the whole request, or null if they hold
 * normal results. The rqlite API reports such a failure with HTTP status 500.
 */
export function replyFailure(bytes: Uint8Array): string | null {
  return bytes[0] === FAILURE_MARK ? decodeText(bytes.subarray(1)) : null;
}
