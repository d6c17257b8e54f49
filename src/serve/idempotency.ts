import { hash } from 'node:crypto';

import { QuorliteError } from '../base/errors.ts';
import type { Work } from '../command/command.ts';
import { encodeWork } from '../command/encode.ts';
import { ALONE, CLIENT_LENGTH_MAX, type RequestKey } from '../command/request-key.ts';

/** Matches the keys of quorlite's client: `quorlite:<client>:<number>:<received>:<since>`. */
const NUMBERED = /^quorlite:([\w-]{1,64}):(\d{1,15}):(\d{1,15}):(\d{1,15})$/;

/**
 * A key that an application chose itself is stored as a client name with this prefix. The prefix
 * prevents collisions with the names that quorlite's own client generates.
 */
const PREFIX = 'key ';

/** Identifies one write within a request that makes several under the same `Idempotency-Key`. */
interface Part {
  /** Zero-based position of this write. */
  readonly number: number;
  /** The transaction that was open before the first write, or empty if there was none. */
  readonly transaction: string;
}

const WHOLE: Part = { number: 0, transaction: '' };

/**
 * Builds a request key from `text`, the value of the `Idempotency-Key` header. If the application
 * chose the key itself, the result includes a hash of the statements and the transaction. This lets
 * the leader reject a key that is reused for a different request.
 *
 * @throws {QuorliteError} `invalid-request` if `text` is empty or too long
 */
export function requestKey(text: string, work: Work, part: Part = WHOLE): RequestKey {
  const { number, transaction } = part;
  const [, client, ...numbers] = NUMBERED.exec(text) ?? [];
  if (client !== undefined) {
    const [first = 0, before = 0, since = 0] = numbers.map(Number);
    // The client cannot have received this request's response yet, whatever its key claims.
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
