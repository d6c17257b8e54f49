/**
 * libSQL's vector index, `CREATE INDEX i ON t (libsql_vector_idx(e, 'metric=l2'))`. Here it is an
 * ordinary index on an expression, so SQLite maintains it. The function checks the vector, and
 * returns its signs if the index has a prefilter, or else 1. Its results are stored, and must never
 * change.
 */

import { foldName } from '../../base/pure/text.ts';
import type { Value } from '../../base/pure/value.ts';
import { literal, tokensIn, unquote } from '../text/names.ts';
import type { Caller } from '../wasm/caller.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';
import type { OwnFunction } from '../wasm/own-functions.ts';
import { DIMENSIONS_MAX, readVector, type Vector, writeVector } from './format.ts';
import { type Shape, shapeIn } from './shape.ts';

/** The name of the function that marks a vector index. */
export const MARKER = 'libsql_vector_idx';

/** The options of a vector index. */
export interface IndexOptions {
  readonly metric: 'cosine' | 'l2';
  /** How many rows the prefilter passes for each row that is wanted. Null without a prefilter. */
  readonly oversample: number | null;
  /** Null if the index was created by another program. */
  readonly shape: Shape | null;
}

/** The parts of a CREATE INDEX statement for a vector index. */
export interface IndexDefinition {
  readonly table: string;
  readonly column: string;
  readonly options: IndexOptions;
  /** The SQL of the call of `MARKER`. */
  readonly expression: string;
  /** The offset in the statement of that call's closing parenthesis. */
  readonly closing: number;
  /** The SQL after WHERE, or null if the index has all rows. */
  readonly condition: string | null;
}

const OVERSAMPLE = 20;

/** The options that tune libSQL's graph. There is no graph here, so they have no effect. */
const GRAPH_OPTION = /^(?:type|compress_neighbors|alpha|search_l|insert_l|max_neighbors)=./;

/** The function that computes the key of a vector index. */
export const INDEX_KEY: OwnFunction = {
  name: MARKER,
  arity: -1,
  call: ([value = null, ...given], caller) => {
    if (value === null) return null;
    const { oversample, shape } = optionsOf(given, caller.chargeFor);
    const vector = readVector(value);
    if (shape !== null) checkShape(vector, shape);
    return oversample === null ? 1n : writeVector(vector, '1bit');
  },
};

/**
 * Parses a valid CREATE INDEX statement. Returns null for any other statement or kind of index.
 *
 * @throws {SqliteError} if it is not a valid vector index
 */
export function parseIndex(sql: string): IndexDefinition | null {
  const tokens = tokensIn(sql).filter(({ text }) => text !== ';');
  const words = tokens.map(({ text }) => foldName(text));
  const open = words.indexOf('(');
  const isMarker = (at: number): boolean =>
    unquote(words[at] ?? '') === MARKER && words[at + 1] === '(';
  const isIndex = /^create (?:unique )?index /.test(words.slice(0, 4).join(' '));
  if (!isIndex || !words.some((_, at) => at > open && isMarker(at))) return null;
  const close = words.indexOf(')', open);
  const [column = '', ...rest] = tokens.slice(open + 3, close).map(({ text }) => text);
  const isList = rest.every((text, at) => (at % 2 === 0 ? text === ',' : text.startsWith("'")));
  const end = close + (/^(?:asc|desc)$/.test(words[close + 1] ?? '') ? 2 : 1);
  if (!isMarker(open + 1) || words[end] !== ')' || !isList || words[1] === 'unique')
    throw refused(`write CREATE INDEX name ON table (${MARKER}(column, 'option=value', …))`);
  const span = (from: number, to: number): string =>
    sql.slice(tokens.at(from)?.start, tokens.at(to)?.end);
  return {
    table: unquote(tokens[open - 1]?.text ?? ''),
    column: unquote(column),
    options: optionsOf(rest.filter((text) => text !== ',').map(unquote)),
    expression: span(open + 1, close),
    closing: tokens[close]?.start ?? 0,
    condition: words[end + 1] === 'where' ? span(end + 2, -1) : null,
  };
}

/**
 * Adds the declared type of the column to the options in `sql`, because a function cannot find out
 * which column it was called for.
 *
 * @throws {SqliteError} if the column cannot have this index
 */
export function withShape(sql: string, index: IndexDefinition, declared: string): string {
  const { closing, options } = index;
  if (shapeOf(declared).type === '1bit' && options.metric === 'l2')
    throw refused('a column of bits has no metric l2');
  const option = literal(`column=${declared.replaceAll(/\s/g, '')}`);
  return `${sql.slice(0, closing)}, ${option}${sql.slice(closing)}`;
}

/**
 * Parses the declared type of a column, such as `F32_BLOB(384)`.
 *
 * @throws {SqliteError}
 */
export function shapeOf(declared: string): Shape {
  const shape = shapeIn(declared);
  if (shape !== null) return shape;
  throw refused(
    `unexpected vector column type '${declared}'; declare it as F32_BLOB(n), F64_BLOB(n), ` +
      `F8_BLOB(n) or F1BIT_BLOB(n), with n from 1 to ${DIMENSIONS_MAX}`,
  );
}

/** @throws {SqliteError} unless `vector` has the type and the dimensions of a column */
export function checkShape({ type, elements }: Vector, shape: Shape): void {
  if (type !== shape.type)
    throw refused(`vector type differs from column type: ${type} != ${shape.type}`);
  if (elements.length !== shape.dimensions)
    throw refused(`dimensions are different: ${elements.length} != ${shape.dimensions}`);
}

/** Returns an error about a vector index. */
export function refused(reason: string): SqliteError {
  return new SqliteError(RESULT.error, `vector index: ${reason}`);
}

function optionsOf(given: readonly Value[], chargeFor?: Caller['chargeFor']): IndexOptions {
  let metric: IndexOptions['metric'] = 'cosine';
  let shape: Shape | null = null;
  let [hasPrefilter, oversample] = [false, OVERSAMPLE];
  for (const value of given) {
    chargeFor?.(value);
    const option = typeof value === 'string' ? foldName(value) : '';
    const setting = option.slice(option.indexOf('=') + 1);
    if (/^metric=(?:cos|cosine|l2)$/.test(option)) metric = setting === 'l2' ? 'l2' : 'cosine';
    else if (option === 'prefilter=1bit') hasPrefilter = true;
    else if (/^oversample=[1-9]\d{0,3}$/.test(option)) oversample = Number(setting);
    else if (option.startsWith('column=')) shape = shapeOf(setting);
    else if (!GRAPH_OPTION.test(option))
      throw refused(
        `invalid parameter '${option.slice(0, 40)}'; use metric=cosine, metric=l2, ` +
          'prefilter=1bit, or oversample=n with n from 1 to 9999',
      );
  }
  return { metric, oversample: hasPrefilter ? oversample : null, shape };
}
