import { QuorliteError } from '../../base/pure/errors.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { STATEMENTS_MAX } from '../../sqlite/request/limits.ts';
import { checkJson, endOfString } from '../http/json-text.ts';
import { markNumbers, sourceOf } from '../http/number-marks.ts';

/** Maximum total number of parameters in one request. */
export const VALUES_MAX = 2_000_000;

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

const NO_VALUES: readonly Value[] = [];
const NO_NAMES: readonly (readonly [name: string, value: Value])[] = [];

/**
 * Matches numbers that must bind as REAL but that `JSON.parse` may turn into integers: `2.0`,
 * `1e3`, and fractions that round to an integer. A false match inside a string is harmless; it only
 * selects the slower parser.
 */
const MAYBE_REAL = new RegExp(
  [
    /\.(?:0+\s*[,\]}]|0{9}|9{9}|(?<=\d{6}\.)(?:000|999)|(?<=\d{12}\.)\d)/.source,
    /\d[eE][+-]?\d+\s*[,\]}]/.source,
  ].join('|'),
);

/** `MAYBE_REAL` skips strings of this length. Searching them takes longer than parsing them. */
const LONG_STRING_LENGTH = 1024;

/**
 * Thrown when `JSON.parse` may have altered a number. `parseStatements` catches it and parses the
 * request again with `markNumbers`, which preserves the original digits.
 */
const NEEDS_SOURCE = new Error('JSON.parse may have altered a number in the request');

/**
 * Parses rqlite's JSON request body: an array of SQL strings or `[sql, parameter, …]` arrays.
 * Integers become bigints, exact over the int64 range. Other numbers are REAL.
 *
 * @throws {QuorliteError} `invalid-request`, `too-large`
 */
export function parseStatements(body: string): readonly Statement[] {
  checkJson(body);
  if (!mayHaveReal(body)) {
    try {
      return toStatements(parseJson(body));
    } catch (error) {
      if (error !== NEEDS_SOURCE) throw error;
    }
  }
  return toStatements(parseJson(markNumbers(body)));
}

/** Returns a list of one `Statement` with no parameters. `sql` may hold several SQL statements. */
export function plainStatement(sql: string): readonly Statement[] {
  return [{ sql, positional: NO_VALUES, named: NO_NAMES }];
}

function mayHaveReal(body: string): boolean {
  let searched = 0;
  let end = 0;
  // Stop looking for long strings once it is clear that most are short.
  for (let left = body.length / LONG_STRING_LENGTH; left >= 1; left--) {
    const start = body.indexOf('"', end);
    if (start < 0) break;
    end = endOfString(body, start) + 1;
    if (end - start < LONG_STRING_LENGTH) continue;
    if (MAYBE_REAL.test(body.slice(searched, start))) return true;
    searched = end;
  }
  return MAYBE_REAL.test(body.slice(searched));
}

function parseJson(body: string): unknown {
  try {
    return JSON.parse(body) as unknown;
  } catch {
    throw refusal('invalid JSON body');
  }
}

function toStatements(document: unknown): readonly Statement[] {
  if (!Array.isArray(document)) throw refusal('invalid request');
  const elements = document as readonly unknown[];
  if (elements.length === 0) throw refusal('no statements');
  if (elements.length > STATEMENTS_MAX) {
    const text = `more than ${STATEMENTS_MAX} statements in one request`;
    throw new QuorliteError('too-large', text);
  }
  let values = 0;
  for (const element of elements) if (Array.isArray(element)) values += element.length - 1;
  if (values > VALUES_MAX) {
    throw new QuorliteError('too-large', `more than ${VALUES_MAX} parameters in one request`);
  }
  let previous = '';
  return elements.map((element) => {
    const statement = toStatement(element, previous);
    previous = statement.sql;
    return statement;
  });
}

/** A statement with the `previous` text shares that string, so that its own is garbage at once. */
function toStatement(element: unknown, previous: string): Statement {
  const items: readonly unknown[] = Array.isArray(element) ? element : [element];
  const sql = items[0] === previous ? previous : items[0];
  if (typeof sql !== 'string' || sourceOf(sql) !== null) throw refusal('invalid request');
  if (items.length === 1) return { sql, positional: NO_VALUES, named: NO_NAMES };
  // The copy is overwritten. An array that grows by `push` would have room for 17 values.
  const positional = items.slice(1) as Value[];
  let count = 0;
  let named: (readonly [string, Value])[] | null = null;
  for (let at = 1; at < items.length; at++) {
    const item = items[at];
    if (typeof item === 'object' && item !== null && !Array.isArray(item)) {
      named ??= [];
      for (const [name, value] of Object.entries(item)) {
        // Reject an unquoted number used as a key, as in `{1.5:2}`, which is invalid JSON.
        // `JSON.parse` misses this error if we have quoted the number to preserve its digits.
        if (sourceOf(name) !== null) throw refusal('invalid JSON body');
        named.push([name, toValue(value)]);
      }
    } else {
      positional[count++] = toValue(item);
    }
  }
  if (named !== null) positional.length = count;
  return { sql, positional, named: named ?? NO_NAMES };
}

function toValue(item: unknown): Value {
  switch (typeof item) {
    case 'number':
      return toNumber(item);
    case 'string':
      return item.length < 3 ? item : toText(item);
    case 'boolean':
      return item ? 1n : 0n;
    default:
      if (item === null) return null;
      if (Array.isArray(item)) return toBlob(item as readonly unknown[]);
      throw unsupported(item);
  }
}

/** Converts a number from `JSON.parse`: a safe integer becomes INTEGER, and a fraction REAL. */
function toNumber(value: number): Value {
  if (Number.isSafeInteger(value)) return BigInt(value);
  // Beyond 2^53, parsing may have lost digits or a fraction, so the source text is needed.
  if (Number.isInteger(value) || !Number.isFinite(value)) throw NEEDS_SOURCE;
  return value;
}

/**
 * Converts a JSON string to an SQL value. The string holds ordinary text, a blob literal such as
 * `x'0102'`, or a number that `markNumbers` turned into a string to preserve its digits.
 */
function toText(text: string): Value {
  const source = sourceOf(text);
  return source === null ? (toHexBlob(text) ?? text) : toExactNumber(source);
}

/** Parses a number as int64 if it is an integer that fits, otherwise as float64. */
function toExactNumber(source: string): Value {
  // Rejects invalid JSON numbers such as `1.` and `01.5`.
  const value = parseJson(source) as number;
  if (/^-?\d+$/.test(source)) {
    const integer = BigInt(source);
    if (integer >= INT64_MIN && integer <= INT64_MAX) return integer;
  }
  if (!Number.isFinite(value)) throw refusal(`invalid number ${source}`);
  return value;
}

/** Parses a blob literal such as `x'0102'`, ignoring surrounding whitespace, or returns null. */
function toHexBlob(text: string): Uint8Array | null {
  const first = text.charCodeAt(0);
  // Fast path: most strings do not start with x, X or whitespace.
  if (first !== 0x78 && first !== 0x58 && first > 0x20 && first < 0x80) return null;
  const literal = text.trim();
  if (!/^[xX]'./.test(literal) || !literal.endsWith("'")) return null;
  const digits = literal.slice(2, -1);
  const bytes = new Uint8Array(digits.length >> 1);
  // Node stops at an invalid digit, but takes some characters beyond ASCII for digits.
  const decoded = Buffer.from(bytes.buffer).write(digits, 'hex');
  return 2 * decoded === Buffer.byteLength(digits) ? bytes : null;
}

function toBlob(items: readonly unknown[]): Uint8Array {
  const bytes = new Uint8Array(items.length);
  items.forEach((item, at) => {
    bytes[at] = toByte(item);
  });
  return bytes;
}

function toByte(item: unknown): number {
  if (typeof item !== 'number') throw unsupported(item);
  if (Number.isInteger(item) && item >= 0 && item <= 255) return item;
  // The error message below quotes the number, but `JSON.parse` may have rounded it. Throwing
  // `NEEDS_SOURCE` makes the request be parsed again with the original digits preserved.
  if (!Number.isSafeInteger(item)) throw NEEDS_SOURCE;
  throw refusal(`unsupported type ${item}`);
}

/** Creates the "unsupported type" error with Go's type names, to match rqlite. */
function unsupported(item: unknown): QuorliteError {
  let type: string;
  if (item === null) type = '<nil>';
  else if (typeof item === 'boolean') type = 'bool';
  else if (typeof item === 'string') type = sourceOf(item) ?? 'string';
  else type = Array.isArray(item) ? '[]interface {}' : 'map[string]interface {}';
  return refusal(`unsupported type ${type}`);
}

function refusal(text: string): QuorliteError {
  return new QuorliteError('invalid-request', text);
}
