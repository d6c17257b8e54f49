import { decodeConfig } from './config-codec.ts';
import type { Position } from './entry.ts';
import type { Append, AppendReply, Message } from './message.ts';

/** The journal stores terms in 32 bits, enough for 49 days at one election per millisecond. */
const TERM_MAX = 0xffffffff;

/**
 * Returns why a message is invalid, or null if it is valid. Numbers are checked here as well as in
 * the decoder, because a value such as NaN would break comparisons.
 */
export function validateMessage(message: Message): string | null {
  if (!isTerm(message.term)) return `Invalid term ${message.term} in ${message.kind} message`;
  if (message.kind === 'append') return validateAppend(message);
  return hasValidNumbers(message) ? null : `Invalid number in ${message.kind} message`;
}

function hasValidNumbers(message: Exclude<Message, Append>): boolean {
  switch (message.kind) {
    case 'pre-vote':
    case 'vote':
      return isPosition(message.last);
    case 'pre-vote-reply':
    case 'vote-reply':
      return true;
    case 'append-reply':
      return isAppendReply(message);
    case 'heartbeat':
      return isCount(message.commit) && isEcho(message);
    case 'heartbeat-reply':
      return isEcho(message);
    case 'timeout-now':
      return isCount(message.lastIndex);
    case 'read-request':
      return isCount(message.requestId);
    case 'read-reply':
      return isCount(message.requestId) && (message.index === null || isCount(message.index));
  }
}

function validateAppend(message: Append): string | null {
  const { previous } = message;
  if (!isPosition(previous) || !isCount(message.commit) || !isEcho(message)) {
    return 'Invalid number in append message';
  }
  return validateEntries(message);
}

/**
 * Returns why the entries of an append are invalid, or null if they are valid. Their indices must
 * be consecutive, and their terms must neither decrease nor exceed the sender's `term`.
 */
export function validateEntries({
  previous,
  entries,
  term,
}: Pick<Append, 'previous' | 'entries' | 'term'>): string | null {
  let { index: lastIndex, term: lastTerm } = previous;
  for (const entry of entries) {
    if (entry.index !== lastIndex + 1 || !(entry.term >= lastTerm)) {
      const before = `entry ${lastIndex} of term ${lastTerm}`;
      return `Entry ${entry.index} of term ${entry.term} cannot follow ${before}`;
    }
    if (entry.kind === 'config' && decodeConfig(entry.data) === null) {
      return `Entry ${entry.index} has a malformed configuration`;
    }
    lastIndex = entry.index;
    lastTerm = entry.term;
  }
  return lastTerm > term
    ? `The leader of term ${term} sent entries of the later term ${lastTerm}`
    : null;
}

function isAppendReply(message: AppendReply): boolean {
  const { index, hint } = message;
  return isCount(index) && (hint === null || isPosition(hint)) && isEcho(message);
}

function isPosition({ index, term }: Position): boolean {
  return isCount(index) && isTerm(term);
}

function isEcho(echo: { readonly readSequence: number; readonly sentAtMs: number }): boolean {
  return isCount(echo.readSequence) && Number.isFinite(echo.sentAtMs);
}

/** Whether `value` is a valid term. A term too large for the journal would crash the node. */
function isTerm(value: number): boolean {
  return isCount(value) && value <= TERM_MAX;
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}
