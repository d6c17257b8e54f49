import { hash } from 'node:crypto';

import { QuorliteError } from '../../base/pure/errors.ts';
import type { Work } from '../../sqlite/request/command.ts';
import { encodeWork } from '../../sqlite/request/encode.ts';
import { ALONE, CLIENT_LENGTH_MAX, type RequestKey } from '../../sqlite/request/request-key.ts';

/**
 * Matches the idempotency keys that quorlite's client library generates:
 * `quorlite:<client>:<number>:<received>:<since>`. `RequestKey` describes the four fields.
 */
const NUMBERED = /^quorlite:([\w-]{1,64}):(\d{1,15}):(\d{1,15}):(\d{1,15})$/;

/**
 * The server recognizes a retry by its client id and request number. A free-form idempotency key
 * contains no client id, so the server makes one from this prefix and the key. The prefix ensures
 * that the result differs from every real client id.
 */
const PREFIX = 'key ';

/**
 * One HTTP request can make several writes, which all share its `Idempotency-Key` header. A `Part`
 * identifies one of those writes.
 */
interface Part {
  /** Zero-based position of this write. */
  readonly number: number;
  /** The name of the transaction that was open before the request's first write, or '' if none. */
  readonly transaction: string;
}

const WHOLE: Part = { number: 0, transaction: '' };

/**
 * Builds a request key from `text`, the value of the `Idempotency-Key` header.
 *
 * Unless `text` has the format that quorlite's client library generates, the result includes a hash
 * of the statements and of the open transaction's name. The leader uses the hash to reject a key
 * that is reused for a different request.
 *
 * @throws {QuorliteError} `invalid-request` if `text` is empty or too long
 */
export function requestKey(text: string, work: Work, part: Part = WHOLE): RequestKey {
  const { number, transaction } = part;
  const [, client, ...numbers] = NUMBERED.exec(text) ?? [];
  if (client !== undefined) {
    const [first = 0, before = 0, since = 0] = numbers.map(Number);
    // The client reports that it has the responses to all requests numbered below `before`. That
    // cannot include the current request, whose number is `first`.
    const received = Math.min(before, first);
    const digest = work.rights === undefined ? '' : digestOf(JSON.stringify(work.rights));
    return { client, number: first + number, received, since, digest };
  }
  const lengthMax = CLIENT_LENGTH_MAX - PREFIX.length;
  if (text.length === 0 || text.length > lengthMax) {
    const problem = `an Idempotency-Key must have 1 to ${lengthMax} characters`;
    throw new QuorliteError('invalid-request', `Invalid request: ${problem}`);
  }
  const asked = Buffer.concat([Buffer.from(transaction), encodeWork(work)]);
  return { client: PREFIX + text, number, received: 0, since: ALONE, digest: digestOf(asked) };
}

function digestOf(asked: string | Uint8Array): string {
  return hash('sha256', asked, 'base64url').slice(0, 22);
}
