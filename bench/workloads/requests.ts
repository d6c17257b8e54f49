import type { Target } from '../load/connection.ts';
import {
  INSERT_BATCH,
  INSERT_PERSON,
  personOf,
  SELECT_ITEM,
  SELECT_ITEMS,
  selectItemText,
  type Statement,
} from './schema.ts';
import { type Operation, SCAN_ROWS } from './workload.ts';

/** The encoded HTTP requests for an operation. They work with both quorlite and rqlite. */
export interface Requests {
  /** Clients cycle through these requests in order. */
  readonly all: readonly Buffer[];
  /** Bytes that every successful response body must contain. */
  readonly expected: Buffer;
}

/** The number of distinct insert requests that are encoded in advance and then reused. */
const DIFFERENT_INSERTS = 1000;
const DIFFERENT_TRANSACTIONS = 8;
const DIFFERENT_MIXED = 100_000;
const GOLDEN_RATIO = 1.618_033_988_749_895;
const LARGE_PRIME = 15_485_863;

/** Encodes all requests in advance, so that encoding is not measured. */
export function makeRequests(operation: Operation, target: Target): Requests {
  switch (operation.kind) {
    case 'insert':
      return {
        all: Array.from({ length: DIFFERENT_INSERTS }, (_, n) =>
          post(target, '/db/execute', [[INSERT_PERSON, ...personOf(n)]]),
        ),
        expected: Buffer.from('"last_insert_id"'),
      };
    case 'transaction':
      return {
        all: Array.from({ length: DIFFERENT_TRANSACTIONS }, (_, n) =>
          post(target, '/db/execute?transaction', transaction(n * operation.rows, operation.rows)),
        ),
        expected: Buffer.from('"last_insert_id"'),
      };
    case 'point-read':
      return {
        all: Array.from({ length: SCAN_ROWS }, (_, n) => pointRead(target, operation, n + 1)),
        expected: Buffer.from('"values":[['),
      };
    case 'mixed':
      return {
        all: Array.from({ length: DIFFERENT_MIXED }, (_, n) => mixed(target, operation.rows, n)),
        // The end of a row that was found, and of `"rows_affected":1`.
        expected: Buffer.from('":1}]}'),
      };
    case 'scan': {
      const path = `/db/query?level=${operation.level}&q=${encode(SELECT_ITEMS)}`;
      // Expect the last row of the table, to detect a truncated response.
      return { all: [get(target, path)], expected: Buffer.from(`[${SCAN_ROWS},"name `) };
    }
  }
}

/**
 * The rank of the key has Zipf's distribution: a request is as likely to be for one of the ten most
 * frequent keys as for one of the next ninety. Ranks are scattered over the table.
 */
function mixed(target: Target, rows: number, n: number): Buffer {
  const rank = Math.floor(rows ** ((n * GOLDEN_RATIO) % 1));
  const id = 1 + ((rank * LARGE_PRIME) % rows);
  const update = `UPDATE account${rows} SET balance = balance + 1 WHERE id = ?`;
  const select = `SELECT balance, note, 1 AS one FROM account${rows} WHERE id = ?`;
  return n % 10 === 0
    ? post(target, '/db/execute', [[update, id]])
    : post(target, '/db/query?level=weak&associative', [[select, id]]);
}

function pointRead(
  target: Target,
  operation: Operation & { readonly kind: 'point-read' },
  id: number,
): Buffer {
  const path = `/db/query?level=${operation.level}`;
  return operation.form === 'text'
    ? get(target, `${path}&q=${encode(selectItemText(id))}`)
    : post(target, path, [[SELECT_ITEM, id]]);
}

function transaction(first: number, rows: number): readonly Statement[] {
  return Array.from({ length: rows }, (_, n) => [INSERT_BATCH, ...personOf(first + n)]);
}

/** Encodes an HTTP GET request. */
export function get(target: Target, path: string): Buffer {
  return Buffer.from(`GET ${path} HTTP/1.1\r\nHost: ${target.host}:${target.port}\r\n\r\n`);
}

/** Encodes an HTTP POST request whose body is `statements` as JSON. */
export function post(target: Target, path: string, statements: readonly Statement[]): Buffer {
  const body = JSON.stringify(statements);
  return Buffer.from(
    `POST ${path} HTTP/1.1\r\nHost: ${target.host}:${target.port}\r\n` +
      'Content-Type: application/json\r\n' +
      `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`,
  );
}

/** Encodes a query parameter as HTML forms do, with `+` for a space. */
function encode(text: string): string {
  return encodeURIComponent(text).replaceAll('%20', '+');
}
