import { decodeText, encodeText } from '../base/bytes.ts';

/** The first byte of an encoded failure. No protocol's results start with this byte. */
const FAILURE_MARK = 0;

/** Encodes a failure of the whole reply, which is sent instead of results. */
export function encodeReplyFailure(message: string): Uint8Array {
  const text = encodeText(message);
  const bytes = new Uint8Array(1 + text.length);
  bytes[0] = FAILURE_MARK;
  bytes.set(text, 1);
  return bytes;
}

/** Returns the failure message (status 500 in the rqlite API), or null if `bytes` are results. */
export function replyFailure(bytes: Uint8Array): string | null {
  return bytes[0] === FAILURE_MARK ? decodeText(bytes.subarray(1)) : null;
}
