/** Handles requests in Hrana, the protocol of libSQL's clients, for both HTTP and WebSocket. */

import type { HranaResult } from '../../sqlite/result/hrana-results.ts';
import { JsonBytes } from '../../sqlite/result/json-bytes.ts';
import { escapedJson } from '../http/response.ts';
import { oneStatement, readBatch, readStatement } from './batch.ts';
import { HranaError, malformed } from './error.ts';
import type { JsonObject } from './json.ts';
import type { StoredTexts } from './stored-texts.ts';
import type { Stream } from './stream.ts';

/** A JSON document as a list of chunks. String chunks must be ASCII. */
export type Json = readonly (string | Uint8Array)[];

/** Response parts larger than this stay separate chunks, to avoid copying them. */
const COPIED_BYTES_MAX = 16_384;

/** The client's session (a "stream" in libSQL's Hrana protocol) and the SQL that it has stored. */
export interface Context {
  readonly stream: Stream;
  /** The stored SQL texts that the request can refer to by id. */
  readonly texts: StoredTexts;
}

/** The result of a request. `json` holds a Hrana response or a Hrana `Error`. */
export interface Answer {
  readonly isError: boolean;
  readonly json: Json;
}

/** Executes one request. @throws {QuorliteError} if the database rejects it */
export async function answer(
  context: Context,
  request: JsonObject,
  mayStayOpen: boolean,
): Promise<Answer> {
  try {
    return await dispatch(context, request, mayStayOpen);
  } catch (cause) {
    if (!(cause instanceof HranaError)) throw cause;
    return failed(cause.code, cause);
  }
}

/** Builds an error response. */
export function failed(code: string, { message }: Error): Answer {
  return { isError: true, json: [errorJson(code, message)] };
}

/** Encodes a Hrana `Error` object. */
export function errorJson(code: string, message: string): string {
  return escapedJson({ message, code });
}

async function dispatch(
  { stream, texts }: Context,
  request: JsonObject,
  mayStayOpen: boolean,
): Promise<Answer> {
  const { type } = request;
  const options = { mayStayOpen };
  switch (type) {
    case 'execute': {
      const results = await stream.run(readStatement(request['stmt'], texts), options);
      return resultOf(type, results);
    }
    case 'batch':
      return batchAnswer(await stream.run(readBatch(request['batch'], texts), options));
    case 'sequence': {
      const statements = [{ sql: texts.of(request), positional: [], named: [] }];
      const results = await stream.run({ statements, wantsRows: false }, options);
      return results[0]?.kind === 'error' ? resultOf(type, results) : done(type);
    }
    case 'describe': {
      const statements = [{ sql: oneStatement(texts.of(request)), positional: [], named: [] }];
      const kind = 'describe';
      return resultOf(
        type,
        await stream.run({ statements, wantsRows: false }, { ...options, kind }),
      );
    }
    case 'store_sql':
    case 'close_sql':
      texts.change(request);
      return done(type);
    case 'get_autocommit': {
      const json = `{"type":"get_autocommit","is_autocommit":${stream.transaction === null}}`;
      return { isError: false, json: [json] };
    }
    case 'close':
      stream.close();
      return done(type);
    default:
      throw malformed('unknown request type');
  }
}

/** Builds a success response that contains only its type. */
export function done(type: string): Answer {
  return { isError: false, json: [`{"type":"${type}"}`] };
}

function resultOf(type: string, [result]: readonly HranaResult[]): Answer {
  if (result === undefined) throw new HranaError('NO_RESULT', 'The database returned no result');
  if (result.kind === 'error') return { isError: true, json: [result.json] };
  return { isError: false, json: [`{"type":"${type}","result":`, result.json, '}'] };
}

function batchAnswer(results: readonly HranaResult[]): Answer {
  const json = joined(function* parts() {
    yield '{"type":"batch","result":{"step_results":[';
    yield* elementsOf(results, 'result');
    yield '],"step_errors":[';
    yield* elementsOf(results, 'error');
    yield ']}}';
  });
  return { isError: false, json };
}

function* elementsOf(
  results: readonly HranaResult[],
  wanted: HranaResult['kind'],
): Iterable<Json[number]> {
  let isFirst = true;
  for (const { kind, json } of results) {
    if (!isFirst) yield ',';
    isFirst = false;
    yield kind === wanted ? json : 'null';
  }
}

/** Encodes results for the response of Hrana's cursor endpoint: one JSON object per line. */
export function entriesOf(results: readonly HranaResult[]): Json {
  return joined(function* parts() {
    for (const [step, { kind, json }] of results.entries()) {
      if (kind === 'result') yield* [`{"type":"step_begin","step":${step},`, json, '\n'];
      if (kind === 'error') yield* [`{"type":"step_error","step":${step},"error":`, json, '}\n'];
    }
  });
}

/**
 * Merges the small parts of a JSON response into larger chunks. A large batch has so many parts
 * that writing them one by one would block the event loop.
 */
function joined(parts: () => Iterable<Json[number]>): Json {
  const pieces: Uint8Array[] = [];
  let json = new JsonBytes();
  for (const part of parts()) {
    if (typeof part === 'string') json.ascii(part);
    else if (part.length <= COPIED_BYTES_MAX) json.raw(part);
    else {
      pieces.push(json.finish(), part);
      json = new JsonBytes();
    }
  }
  return [...pieces, json.finish()];
}
