/** Defines each key-value operation twice: in JavaScript for stores, and in SQL for tables. */

import { encodeText, NO_BYTES } from '../base/bytes.ts';
import { QuorliteError } from '../base/errors.ts';

/** Maximum key size, chosen so that a prefixed key fits LMDB's limit. */
export const KEY_BYTES_MAX = 1024;

/** Maximum size of one value, and of all values that one transaction sends. */
export const VALUE_BYTES_MAX: number = 1024 * 1024;

/**
 * Maximum number of comparisons, writes or reads in a transaction. With this limit, the largest
 * reply fits in one message between nodes.
 */
const SET_MAX = 16;

/** A page of a listing ends after this many objects, or once it has this many bytes. */
export const PAGE: { readonly items: number; readonly bytes: number } = {
  items: 500,
  bytes: VALUE_BYTES_MAX,
};

/** An object. A key that was never written has version 0. */
export interface Item {
  readonly key: string;
  readonly version: number;
  /** The object's value; null if the object does not exist. */
  readonly value: Uint8Array | null;
}

/** A change of one object. The value of `increment` is a decimal integer. */
export interface Change {
  readonly kind: 'write' | 'delete' | 'append' | 'prepend' | 'increment';
  readonly key: string;
  readonly value: Uint8Array;
}

/** A transaction's compare, write and read sets. A single write is also a transaction. */
export interface Sets {
  readonly compare: readonly Pick<Item, 'key' | 'version'>[];
  readonly write: readonly Change[];
  readonly read: readonly string[];
}

/** The result of a transaction whose comparisons held. */
export interface Committed {
  /** The version that each write created. */
  readonly versions: readonly number[];
  /** The objects of the read set, after the writes. */
  readonly items: readonly Item[];
}

/** Why a transaction changed nothing. */
export type Failure = 'conflict' | 'not-integer' | 'too-large';

interface Operation {
  readonly apply: (old: Uint8Array | null, given: Uint8Array) => Uint8Array | null | Failure;
  /** The operation as SQL over the columns `old` and `given`. A text result is a `Failure`. */
  readonly sql: string;
}

/** How each kind of write computes the object's new value. */
export const OPERATIONS: Readonly<Record<Change['kind'], Operation>> = {
  write: { apply: (_old, given) => given, sql: 'given' },
  delete: { apply: () => null, sql: 'NULL' },
  append: {
    apply: (old, given) => Buffer.concat([old ?? NO_BYTES, given]),
    sql: "CAST(ifnull(old, '') || given AS BLOB)",
  },
  prepend: {
    apply: (old, given) => Buffer.concat([given, old ?? NO_BYTES]),
    sql: "CAST(given || ifnull(old, '') AS BLOB)",
  },
  increment: {
    apply: (old, given) => {
      const sum = (old === null ? 0 : integerOf(old)) + integerOf(given);
      return Number.isSafeInteger(sum) ? encodeText(String(sum)) : 'not-integer';
    },
    sql: `iif(old IS CAST(CAST(old AS INTEGER) AS BLOB)
      AND ifnull(max(abs(old + 0.0), abs(old + 0.0 + given)), 0) <= ${Number.MAX_SAFE_INTEGER},
      CAST(ifnull(old, 0) + given AS BLOB), 'not-integer')`,
  },
};

/** Executes a transaction on the objects that `get` returns. The caller stores `changed`. */
export function execute(
  { compare, write, read }: Sets,
  objects: { get(key: string): Item; versionOf(key: string): number },
): { readonly outcome: Committed | Failure; readonly changed: readonly Item[] } {
  if (compare.some(({ key, version }) => objects.versionOf(key) !== version)) {
    return { outcome: 'conflict', changed: [] };
  }
  const changed: Item[] = [];
  const own = (key: string): Item | undefined => changed.findLast((item) => item.key === key);
  const get = (key: string): Item => own(key) ?? objects.get(key);
  for (const { kind, key, value: given } of write) {
    const old = kind === 'write' || kind === 'delete' ? null : get(key).value;
    const value = OPERATIONS[kind].apply(old, given);
    if (typeof value === 'string') return { outcome: value, changed: [] };
    if ((value?.length ?? 0) > VALUE_BYTES_MAX) return { outcome: 'too-large', changed: [] };
    changed.push({ key, value, version: (own(key)?.version ?? objects.versionOf(key)) + 1 });
  }
  return {
    outcome: { versions: changed.map(({ version }) => version), items: read.map(get) },
    changed,
  };
}

/** Checks a transaction from a caller or from the network. @throws {QuorliteError} */
export function checkSets(sets: Sets): void {
  const { compare, write, read } = sets;
  if (![compare, write, read].every((set) => Array.isArray(set) && set.length <= SET_MAX)) {
    refuse(`"compare", "write" and "read" must be lists of at most ${SET_MAX} entries`);
  }
  keysOf(sets).forEach(checkKey);
  for (const { version } of compare) checkCount('version', version);
  for (const { kind, value } of write) {
    if (typeof kind !== 'string' || !Object.hasOwn(OPERATIONS, kind))
      refuse(`the "kind" of a write must be one of ${Object.keys(OPERATIONS).join(', ')}`);
    if (!(value instanceof Uint8Array)) refuse('a value must be a string or a Uint8Array');
    if (kind === 'increment' && Number.isNaN(integerOf(value)))
      refuse('the amount must be an integer');
  }
  if (write.reduce((sum, { value }) => sum + value.length, 0) > VALUE_BYTES_MAX) {
    throw errorOf('too-large');
  }
}

/** All keys that a transaction uses. */
export function keysOf({ compare, write, read }: Sets): string[] {
  return [...[...compare, ...write].map(({ key }) => key), ...read];
}

/** @throws {QuorliteError} `invalid-request` */
export function checkKey(key: unknown): void {
  const isText = typeof key === 'string' && key !== '' && key.isWellFormed() && !key.includes('\0');
  if (!isText || Buffer.byteLength(key) > KEY_BYTES_MAX) {
    refuse(`a key must be a string of 1 to ${KEY_BYTES_MAX} bytes without NUL`);
  }
}

/** @throws {QuorliteError} `invalid-request` unless `value` is an integer, 0 or more */
export function checkCount(name: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) refuse(`${name} must be an integer, 0 or more`);
}

/** Converts a failure to the error that the caller gets. */
export function errorOf(failure: Exclude<Failure, 'conflict'>): QuorliteError {
  return failure === 'too-large'
    ? new QuorliteError(
        'too-large',
        `Cannot write more than ${VALUE_BYTES_MAX} bytes to one object or in one request`,
      )
    : new QuorliteError(
        'invalid-request',
        'Cannot increment or decrement: the value and the result must be ' +
          'decimal integers between -2^53 and 2^53',
      );
}

/** Parses a decimal integer. Returns NaN unless it is a safe integer in its shortest form. */
export function integerOf(bytes: Uint8Array): number {
  const text = String.fromCodePoint(...bytes.subarray(0, 20));
  const number = Number(text);
  return Number.isSafeInteger(number) && String(number) === text ? number : Number.NaN;
}

/** Orders keys by their UTF-8 bytes, as SQLite and LMDB do. */
export function compareKeys(left: string, right: string): number {
  let at = 0;
  while (at < left.length && left[at] === right[at]) at++;
  return (left.codePointAt(at) ?? -1) - (right.codePointAt(at) ?? -1);
}

function refuse(reason: string): never {
  throw new QuorliteError('invalid-request', `Cannot use the request: ${reason}`);
}
