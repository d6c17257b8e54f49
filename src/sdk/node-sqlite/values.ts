/** Converts between SQLite's values and those of `node:sqlite`. */

import { isAnyArrayBuffer, isPromise } from 'node:util/types';

import type { Value } from '../../base/pure/value.ts';
import { RESULT, SqliteError } from '../../sqlite/wasm/errors.ts';
import { type ReadValue, valueReader } from '../driver/rows.ts';
import { bytesOf, fitsInteger } from '../driver/values.ts';
import { invalidType, invalidValue, outOfRange } from './errors.ts';

/** Node 26 binds undefined as NULL, and refuses to round `lastInsertRowid`. */
export const IS_NODE_26: boolean = Number.parseInt(process.versions.node, 10) >= 26;

/** Integers become numbers. One that a number cannot hold is an error. */
export const READ_NUMBERS: ReadValue = valueReader(
  (row, at) => {
    const value = row.integer(at);
    return Number.isSafeInteger(value) ? value : numberOf(row.bigint(at));
  },
  (bytes) => bytes,
);

/** Integers become bigints. */
export const READ_BIGINTS: ReadValue = valueReader(
  (row, at) => row.bigint(at),
  (bytes) => bytes,
);

/** @throws {RangeError} if a number cannot hold `integer` */
export function numberOf(integer: bigint): number {
  const value = Number(integer);
  if (Number.isSafeInteger(value)) return value;
  throw outOfRange(`Value is too large to be represented as a JavaScript number: ${integer}`);
}

/** Returns the conversion for the arguments of a function. */
export function fromSql(hasBigints: boolean): (value: Value) => unknown {
  return (value) => (typeof value === 'bigint' && !hasBigints ? numberOf(value) : value);
}

/** Converts the result of a function. @throws {SqliteError} */
export function toSql(given: unknown): Value {
  if (typeof given === 'number' || typeof given === 'string') return given;
  if (given === null || given === undefined) return null;
  if (isBinary(given)) return blobOf(given);
  if (typeof given === 'bigint' && fitsInteger(given)) return given;
  let message = 'Returned JavaScript value cannot be converted to a SQLite value';
  if (typeof given === 'bigint') message = 'BigInt value is too large for SQLite';
  if (isPromise(given)) message = 'Asynchronous user-defined functions are not supported';
  throw new SqliteError(RESULT.error, message);
}

/** Converts the value of the parameter at the position `at`, from 0. */
export function toParameter(given: unknown, at: number): Value {
  if (typeof given === 'number' || typeof given === 'string' || given === null) return given;
  if (typeof given === 'boolean') return given ? 1n : 0n;
  if (given === undefined && IS_NODE_26) return null;
  if (isBinary(given)) return blobOf(given);
  if (typeof given !== 'bigint')
    throw invalidType(`Provided value cannot be bound to SQLite parameter ${at + 1}.`);
  if (!fitsInteger(given)) throw invalidValue('BigInt value is too large to bind.');
  return given;
}

/** Whether `given` stands for a BLOB. */
export function isBinary(given: unknown): given is ArrayBufferView | ArrayBufferLike {
  return ArrayBuffer.isView(given) || isAnyArrayBuffer(given);
}

function blobOf(given: ArrayBufferView | ArrayBufferLike): Uint8Array {
  if (ArrayBuffer.isView(given)) return bytesOf(given);
  // A detached buffer allows no view.
  return given.byteLength === 0 ? new Uint8Array() : new Uint8Array(given);
}
