/**
 * A client that runs SQLite itself changes a database in an interactive transaction on the leader.
 * Its first request takes the write lock, and the others carry the new contents of pages. Each is
 * marked with `Work.isPages`, and has one statement, whose parameters are the data. Its text says
 * what the request does to the transaction.
 */

import { decodeText, encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { decodeError, encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { isBytes } from '../../base/pure/realms.ts';
import type { Value } from '../../base/pure/value.ts';
import { formatToNumber, PLAIN_FORMAT } from '../result/format.ts';
import type { Work } from './command.ts';

/** The size of a page's number in `PagePart.pages`. */
export const NUMBER_BYTES = 4;

/** A part of a commit. */
export interface PagePart {
  /** For each page, its number as a u32 and its content. The numbers ascend through all parts. */
  readonly pages: Uint8Array;
  /** A piece of the changed rows, which may be empty. Null if the client does not record them. */
  readonly rows: Uint8Array | null;
  readonly isLast: boolean;
}

/** A request of such a transaction. `writer` is 0, or must equal `Header.writer`. */
export type PageRequest =
  | { readonly kind: 'lock'; readonly writer: number }
  | ({ readonly kind: 'part' } & PagePart)
  /** A whole commit in one request. Only a database's sole writer can know its newest state. */
  | { readonly kind: 'whole'; readonly pages: Uint8Array };

const FORMAT = formatToNumber({ ...PLAIN_FORMAT, protocol: 'typed' });

/** Returns the work that carries `request`. */
export function workOfPages(request: PageRequest): Work {
  if (request.kind === 'lock') return workOf('BEGIN', [BigInt(request.writer)]);
  if (request.kind === 'whole') return workOf('APPLY', [request.pages]);
  const { pages, rows, isLast } = request;
  return workOf(isLast ? 'COMMIT' : 'CONTINUE', [pages, rows, BigInt(isLast)]);
}

/** Reverses `workOfPages`. Returns null for any other work. */
export function pagesOfWork({ isPages, statements }: Work): PageRequest | null {
  const [statement] = statements;
  if (isPages !== true || statement === undefined) return null;
  const [first, rows, isLast] = statement.positional;
  if (typeof first === 'bigint') return { kind: 'lock', writer: Number(first) };
  if (isBytes(first) && rows === undefined) return { kind: 'whole', pages: first };
  return {
    kind: 'part',
    pages: isBytes(first) ? first : NO_BYTES,
    rows: isBytes(rows) ? rows : null,
    isLast: isLast === 1n,
  };
}

/**
 * Encodes the results of a request as JSON: an error, or a log index. After the lock, no later
 * entry has changed a page. After the last part, no earlier entry follows the commit.
 */
export function encodePageOutcome(outcome: number | QuorliteError): Uint8Array {
  return encodeText(JSON.stringify([typeof outcome === 'number' ? outcome : encodeError(outcome)]));
}

/** Returns the index in the output of `encodePageOutcome`. @throws {QuorliteError} its error */
export function decodePageOutcome(results: Uint8Array): number {
  if (results[0] !== 0x5b)
    throw new QuorliteError('wrong-version', 'Malformed result of a change of pages');
  const [outcome] = JSON.parse(decodeText(results)) as readonly [number | string];
  if (typeof outcome === 'number') return outcome;
  throw decodeError(outcome, 'invalid-request');
}

/** Whether the output of `encodePageOutcome` is an index, and not an error. */
export function isPageSuccess(results: Uint8Array): boolean {
  return /^\[\d+\]$/.test(decodeText(results));
}

function workOf(verb: string, positional: readonly Value[]): Work {
  const statements = [{ sql: `${verb} A CHANGE OF PAGES`, positional, named: [] }];
  return { statements, transaction: false, rows: false, format: FORMAT, isPages: true };
}
