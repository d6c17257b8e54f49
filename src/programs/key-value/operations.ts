/**
 * Defines each key-value operation twice. The JavaScript version is used when the data is kept in a
 * key-value store such as LMDB. The SQL version is used when the data is kept in a SQLite table.
 */

import { encodeText, NO_BYTES } from '../../base/pure/bytes.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import { isBytes } from '../../base/pure/realms.ts';

/** Maximum key size. It leaves room for an internal prefix within LMDB's key size limit. */
export const KEY_BYTES_MAX = 1024;

/** Maximum size of a single value. It also limits the total size of a transaction's writes. */
export const VALUE_BYTES_MAX: number = 1024 * 1024;

/**
 * Maximum length of each of a transaction's three lists: comparisons, writes and reads. With this
 * limit, the largest reply fits in one message between nodes.
 */
export const SET_MAX = 16;

/** Limits on one page of a listing: the number of objects, and the total size of their values. */
export const PAGE: { readonly items: number; readonly bytes: number } = {
  items: 500,
  bytes: VALUE_BYTES_MAX,
};

/**
 * A stored object: a key with its version and value. A key that was never written has version 0.
 */
export interface Item {
  readonly key: string;
  readonly version: number;
  /** The object's value; null if the object does not exist. */
  readonly value: Uint8Array | null;
}

/** A write to one object. For `increment`, `value` is the amount to add, as decimal text. */
export interface Change {
  readonly kind: 'write' | 'delete' | 'append' | 'prepend' | 'increment';
  readonly key: string;
  readonly value: Uint8Array;
}

/**
 * A transaction: the versions to compare, the writes to make, and the keys to read. A single write
 * is also sent in this form.
 */
export interface Sets {
  readonly compare: readonly Pick<Item, 'key' | 'version'>[];
  readonly write: readonly Change[];
  readonly read: readonly string[];
}

/** The result of a successful transaction. */
export interface Committed {
  /** The version that each write created. */
  readonly versions: readonly number[];
  /** The objects that the transaction read. They include the effects of its own writes. */
  readonly items: readonly Item[];
}

/** Why a transaction changed nothing. */
export type Failure = 'conflict' | 'not-integer' | 'too-large';

interface Operation {
  readonly apply: (old: Uint8Array | null, given: Uint8Array) => Uint8Array | null | Failure;
  /**
   * A SQL expression that computes the new value from the columns `old` (the current value) and
   * `given` (the operand). It reports an error by returning a `Failure` as TEXT.
   */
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

/**
 * Computes the outcome of a transaction without modifying `objects`. The caller must store the
 * items returned in `changed`.
 */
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
    if (!isBytes(value)) refuse('a value must be a string or a Uint8Array');
    if (kind === 'increment' && Number.isNaN(integerOf(value)))
      refuse('the amount of an increment or decrement must be an integer');
  }
  if (write.reduce((sum, { value }) => sum + value.length, 0) > VALUE_BYTES_MAX) {
    throw errorOf('too-large');
  }
}

/** All keys that a transaction uses. */
export function keysOf({ compare, write, read }: Sets): string[] {
  return [...[...compare, ...write].map(({ key }) => key), ...read];
}

/** Validates an object key. @throws {QuorliteError} `invalid-request` */
export function checkKey(key: unknown): void {
  const isText = typeof key === 'string' && key !== '' && key.isWellFormed() && !key.includes('\0');
  if (!isText || Buffer.byteLength(key) > KEY_BYTES_MAX) {
    refuse(`a key must be a string of 1 to ${KEY_BYTES_MAX} bytes without NUL characters`);
  }
}

/** @throws {QuorliteError} `invalid-request` unless `value` is a non-negative integer */
export function checkCount(name: string, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0) refuse(`${name} must be a non-negative integer`);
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
        'Cannot increment or decrement: the stored value and the result must be ' +
          'decimal integers between -2^53 and 2^53',
      );
}

/**
 * Parses a decimal integer. Returns NaN if it is not a safe integer, or if it has extra characters
 * such as leading zeros or a plus sign.
 */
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
  throw new QuorliteError('invalid-request', `Cannot run the request: ${reason}`);
}
