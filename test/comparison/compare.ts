import type { ApiAnswer, ApiRequest, Statement } from './request.ts';

/** Parsed JSON. Numbers are kept as text, to preserve all digits and tell `1.0` from `1`. */
export type Json = null | boolean | string | NumberText | readonly Json[] | JsonObject;

/** A JSON object. */
export interface JsonObject {
  readonly [key: string]: Json;
}

/** A JSON number, kept exactly as it was written. */
export class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  toJSON(): string {
    return `number ${this.text}`;
  }
}

/** One difference between the responses of quorlite and rqlite. */
export interface Difference {
  readonly request: ApiRequest;
  /**
   * Where the responses differ: `status`, a header name, `text` (a body that is not JSON),
   * `spelling` (JSON formatting), or a JSON path with `*` for array indexes.
   */
  readonly at: string;
  /** The value in quorlite's response, or undefined if it is absent. */
  readonly ours: Json | undefined;
  readonly theirs: Json | undefined;
  /** The statement whose result differs, or null if the difference is outside the results. */
  readonly statement: Statement | null;
  /** The complete responses. */
  readonly answers: { readonly ours: ApiAnswer; readonly theirs: ApiAnswer };
}

/** JSON keys whose values vary between runs: timings and log indexes. */
const CHANGING = new Set(['time', 'time_s', 'raft_index']);

/**
 * JSON keys that are not compared, because their values identify the responding node. A result
 * column that happens to have one of these names is still compared.
 */
const OWN = new Set(['addr', 'api_addr', 'version']);

/** Returns the differences between two responses. */
export function compare(
  request: ApiRequest,
  answers: { readonly ours: ApiAnswer; readonly theirs: ApiAnswer },
): readonly Difference[] {
  const { ours, theirs } = answers;
  const found: Difference[] = [];
  const add = (
    at: string,
    one: Json | undefined,
    other: Json | undefined,
    statement: Statement | null = null,
  ): void => {
    found.push({ request, at, ours: one, theirs: other, statement, answers });
  };
  if (ours.status !== theirs.status) {
    // If the status differs, comparing headers and body adds nothing.
    add('status', `${ours.status} ${ours.body}`, `${theirs.status} ${theirs.body}`);
    return found;
  }
  for (const name of new Set([...Object.keys(ours.headers), ...Object.keys(theirs.headers)])) {
    if (ours.headers[name] !== theirs.headers[name]) {
      add(name, ours.headers[name], theirs.headers[name]);
    }
  }
  if (ours.body === theirs.body) return found;
  const documents = [parseExactly(ours.body), parseExactly(theirs.body)] as const;
  if (documents[0] === undefined || documents[1] === undefined) {
    add('text', ours.body, theirs.body);
    return found;
  }
  const before = found.length;
  const walk = (
    at: string,
    one: Json | undefined,
    other: Json | undefined,
    statement: Statement | null,
  ): void => {
    if (isList(one) && isList(other) && one.length === other.length) {
      one.forEach((item, i) => {
        const isResult = at === 'results';
        walk(`${at}.*`, item, other[i], isResult ? (request.statements[i] ?? null) : statement);
      });
    } else if (
      isObject(one) &&
      isObject(other) &&
      textOf(one['error']) !== textOf(other['error'])
    ) {
      add(at, one, other, statement);
    } else if (isObject(one) && isObject(other)) {
      for (const key of new Set([...Object.keys(one), ...Object.keys(other)])) {
        const name = at === '' ? key : `${at}.${key}`;
        if (!CHANGING.has(key) && (statement !== null || !OWN.has(key)))
          walk(name, one[key], other[key], statement);
        else if (key in one !== key in other) add(name, one[key], other[key], statement);
      }
    } else if (textOf(one) !== textOf(other)) {
      add(at, one, other, statement);
    }
  };
  walk('', documents[0], documents[1], null);
  if (found.length === before && mask(ours.body) !== mask(theirs.body)) {
    add('spelling', ours.body, theirs.body);
  }
  return found;
}

/** Parses JSON, keeping numbers as written. Returns undefined if `text` is not JSON. */
export function parseExactly(text: string): Json | undefined {
  try {
    return JSON.parse(text, (_, value: unknown, ...context: unknown[]) => {
      const [{ source } = {}] = context as { readonly source?: string }[];
      return typeof value === 'number' ? new NumberText(source ?? String(value)) : value;
    }) as Json;
  } catch {
    // Not JSON. The caller compares it as plain text.
    return undefined;
  }
}

/** Formats a value for display and comparison. */
export function textOf(value: Json | undefined): string {
  if (value === undefined) return 'nothing';
  return value instanceof NumberText ? value.text : JSON.stringify(value);
}

export function isList(value: Json | undefined): value is readonly Json[] {
  return Array.isArray(value);
}

export function isObject(value: Json | undefined): value is JsonObject {
  const isThing = typeof value === 'object' && value !== null;
  return isThing && !Array.isArray(value) && !(value instanceof NumberText);
}

/** Removes timings and log indexes from JSON text, so that the formatting can be compared. */
function mask(text: string): string {
  return text.replaceAll(/("(?:time|raft_index)": ?)[-+.e\d]+|("time_s": ?)"[^"]*"/g, '$1$2');
}
