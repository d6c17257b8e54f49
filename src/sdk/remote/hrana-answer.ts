/** Parses answers of libSQL's Hrana protocol, with the extensions in docs/reference/clients.md. */

import { QuorliteError } from '../../base/pure/errors.ts';
import type { SqlPlace } from '../../base/pure/sql-place.ts';
import type { Value } from '../../base/pure/value.ts';
import { parseSession, type SessionState } from '../../sqlite/request/session-state.ts';
import { type Outcome, SKIPPED } from '../api/port.ts';

/** The parsed response of `/v3/pipeline`. */
export interface PipelineAnswer {
  readonly outcomes: readonly Outcome[];
  /** Identifies the transaction that remains open, or null if there is none. */
  readonly baton: string | null;
  readonly session: SessionState | undefined;
}

type HranaValue =
  | { readonly type: 'null' }
  | { readonly type: 'integer' | 'text'; readonly value: string }
  | { readonly type: 'float'; readonly value: number }
  | { readonly type: 'blob'; readonly base64: string };

type HranaRow = readonly HranaValue[];

interface HranaError {
  readonly message: string;
  readonly extended_code?: string;
  readonly place?: SqlPlace;
}

interface Columns {
  readonly cols: readonly { readonly name: string; readonly decltype: string | null }[];
}

interface Changes {
  readonly affected_row_count: number;
  readonly last_insert_rowid: string | null;
}

type StatementResult = Columns & Changes & { readonly rows: readonly HranaRow[] };

type PipelineResult =
  | { readonly type: 'error'; readonly error: HranaError }
  | {
      readonly type: 'ok';
      readonly response: {
        readonly result: {
          readonly step_results: readonly (StatementResult | null)[];
          readonly step_errors: readonly (HranaError | null)[];
        };
      };
    };

type CursorEntry =
  | ({ readonly type: 'step_begin'; readonly step: number } & Columns)
  | { readonly type: 'row'; readonly row: HranaRow }
  | ({ readonly type: 'step_end' } & Changes)
  | { readonly type: 'step_error'; readonly step: number; readonly error: HranaError }
  | { readonly type: 'error'; readonly error: HranaError };

const SQLITE_PREFIX = 'SQLite error: ';
const NO_CHANGES: Changes = { affected_row_count: 0, last_insert_rowid: null };

/**
 * Parses the response to a batch.
 *
 * @throws {QuorliteError} `invalid-request` if the server rejected the batch; `wrong-version` if
 *   the response is not JSON
 */
export function readPipeline(text: string, bigints: boolean): PipelineAnswer {
  const {
    baton,
    results,
    session = '',
    extension,
  } = parse(text) as {
    readonly session?: string;
    readonly extension?: string;
    readonly baton: string | null;
    readonly results: readonly PipelineResult[];
  };
  const [first] = results;
  if (first?.type !== 'ok')
    throw new QuorliteError('invalid-request', first?.error.message ?? 'Empty response');
  const { step_results: done, step_errors: errors } = first.response.result;
  const outcomes = done.map((result, at) => {
    if (result !== null) return outcomeOf(result, result.rows, { result, bigints });
    const error = errors[at] ?? null;
    return error === null ? SKIPPED : errorOf(error);
  });
  return { outcomes, baton, session: (session && parseSession(session, extension)) || undefined };
}

/** Extracts the rows of a query from a streamed `/v3/cursor` response, one JSON line at a time. */
export class CursorReader {
  readonly #bigints: boolean;
  #step = 0;
  #columns: Columns = { cols: [] };
  #rest = '';

  constructor(bigints: boolean) {
    this.#bigints = bigints;
  }

  /** Parses the next chunk. Returns its rows or error, or null if it contains neither. */
  read(text: string): Outcome | null {
    const lines = (this.#rest + text).split('\n');
    this.#rest = lines.pop() ?? '';
    const rows: HranaRow[] = [];
    for (const line of lines) {
      const entry = parse(line) as CursorEntry;
      if (entry.type === 'error' || entry.type === 'step_error') return errorOf(entry.error);
      if (entry.type === 'step_begin') {
        this.#step = entry.step;
        if (this.#step === READ_STEP) this.#columns = entry;
      } else if (entry.type === 'row' && this.#step === READ_STEP) rows.push(entry.row);
    }
    if (rows.length === 0) return null;
    return outcomeOf(this.#columns, rows, { result: NO_CHANGES, bigints: this.#bigints });
  }
}

/** Position of the query in the batch. Step 0 begins a read-only transaction. */
const READ_STEP = 1;

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new QuorliteError('wrong-version', 'Malformed response: expected JSON', { cause });
  }
}

function outcomeOf(
  { cols }: Columns,
  rows: readonly HranaRow[],
  { result, bigints }: { readonly result: Changes; readonly bigints: boolean },
): Outcome {
  const values: Value[] = [];
  for (const row of rows) for (const value of row) values.push(valueOf(value, bigints));
  return {
    kind: 'done',
    columns: cols.map(({ name }) => name),
    types: cols.map(({ decltype }) => decltype ?? ''),
    values,
    rowsAffected: result.affected_row_count,
    lastInsertRowid: integerOf(result.last_insert_rowid ?? '0', bigints),
  };
}

function errorOf({ message, extended_code: code, place }: HranaError): Outcome {
  // An error has a code only if it came from SQLite. Its message then starts with "SQLite error: ",
  // which is removed here.
  if (code === undefined) return { kind: 'error', message, code: null };
  return {
    kind: 'error',
    message: message.slice(SQLITE_PREFIX.length),
    code,
    ...(place && { place }),
  };
}

function valueOf(value: HranaValue, bigints: boolean): Value {
  switch (value.type) {
    case 'null':
      return null;
    case 'integer':
      return integerOf(value.value, bigints);
    case 'blob':
      return new Uint8Array(Buffer.from(value.base64, 'base64'));
    default:
      return value.value;
  }
}

function integerOf(digits: string, bigints: boolean): number | bigint {
  const number = Number(digits);
  return bigints || !Number.isSafeInteger(number) ? BigInt(digits) : number;
}
