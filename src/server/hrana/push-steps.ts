/**
 * Reads the request with which Turso's client pushes its writes: one batch of Hrana, from BEGIN to
 * COMMIT (`send_push_batch` in `sync/engine/src/database_sync_operations.rs`). It repeats the SQL
 * for each row, and is too large to be parsed at once.
 */

import type { Statement } from '../../sqlite/request/command.ts';
import { readBatch } from './batch.ts';
import { malformed } from './error.ts';
import { parseObject } from './json.ts';
import { StoredTexts } from './stored-texts.ts';

/** Steps are parsed, and executed, in pieces of about this size. */
export const PIECE_BYTES = 1_048_576;

const HEAD = Buffer.from('{"baton":null,"requests":[{"type":"batch","batch":{"steps":[');
const TAIL = /^\](?:,"replication_index":null)?\}\}\]\}$/;

/** The first two steps, which no other client sends. They end within `FIRST_BYTES_MAX`. */
const FIRST_STEPS =
  /"sql":"BEGIN IMMEDIATE".*"sql":"CREATE TABLE IF NOT EXISTS turso_sync_last_change_id /;
const FIRST_BYTES_MAX = 400;

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const OPEN = 0x7b;
const CLOSE = 0x7d;
const END_OF_LIST = 0x5d;

/** Whether the body of a Hrana pipeline is a push. */
export function isPush(body: Buffer): boolean {
  if (body.length < FIRST_BYTES_MAX || HEAD.compare(body, 0, HEAD.length) !== 0) return false;
  return FIRST_STEPS.test(body.toString('latin1', HEAD.length, FIRST_BYTES_MAX));
}

/**
 * Yields the statements of a push in pieces, and whether each piece is the last.
 *
 * @throws {HranaError} @throws {QuorliteError} `too-large`
 */
export function* piecesOf(
  body: Buffer,
): Generator<{ readonly statements: readonly Statement[]; readonly isLast: boolean }> {
  for (let from = HEAD.length, isLast = false; !isLast;) {
    const to = endOfPiece(body, from);
    isLast = body[to] === END_OF_LIST;
    if (isLast && !TAIL.test(body.toString('latin1', to, to + FIRST_BYTES_MAX)))
      throw malformed('a push must be the only request of its pipeline');
    const json = [Buffer.from('{"steps":['), body.subarray(from, to), Buffer.from(']}')];
    const { statements } = readBatch(parseObject(Buffer.concat(json), 'a push'), new StoredTexts());
    if (isLast && statements.at(-1)?.sql !== 'COMMIT')
      throw malformed('a push must end with COMMIT');
    yield { statements, isLast };
    from = to + 1;
  }
}

/** Returns the offset after the step that fills a piece, or after the last step. */
function endOfPiece(body: Buffer, from: number): number {
  let depth = 0;
  let isInString = false;
  for (let at = from; at < body.length; at++) {
    const byte = body[at];
    if (byte === QUOTE) isInString = !isInString;
    else if (isInString) at += Number(byte === BACKSLASH);
    else if (byte === OPEN) depth++;
    else if (byte === CLOSE && --depth === 0) {
      if (at - from >= PIECE_BYTES || body[at + 1] === END_OF_LIST) return at + 1;
    }
  }
  throw malformed('a push must be a JSON object');
}
