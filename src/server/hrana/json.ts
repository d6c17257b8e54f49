/** Type checks for JSON from clients. Each throws a `HranaError` if a value has the wrong type. */

import { checkJson } from '../http/json-text.ts';
import { malformed } from './error.ts';

/** A JSON object whose members have not been validated. */
export type JsonObject = Readonly<Record<string, unknown>>;

/**
 * Parses a client message that must be a JSON object.
 *
 * @throws {QuorliteError} if the JSON exceeds the limits of `checkJson`
 */
export function parseObject(bytes: Buffer, what: string): JsonObject {
  const text = bytes.toString();
  checkJson(text);
  try {
    return objectOf(JSON.parse(text), what);
  } catch {
    throw malformed(`${what} must be a JSON object`);
  }
}

/** Returns `value` if it is an object. `what` names the value in the error message. */
export function objectOf(value: unknown, what: string): JsonObject {
  if (typeof value === 'object' && value !== null && !Array.isArray(value))
    return value as JsonObject;
  throw malformed(`${what} must be an object`);
}

/** Returns `value` if it is an array. Undefined and null count as an empty array. */
export function arrayOf(value: unknown, what: string): readonly unknown[] {
  if (Array.isArray(value)) return value as readonly unknown[];
  if (value === undefined || value === null) return [];
  throw malformed(`${what} must be an array`);
}

/** Returns `value` if it is a string. */
export function textOf(value: unknown, what: string): string {
  if (typeof value === 'string') return value;
  throw malformed(`${what} must be a string`);
}

/** Returns `value` if it is a non-negative integer. */
export function numberOf(value: unknown, what: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value;
  throw malformed(`${what} must be a non-negative integer`);
}

/** Returns `value` if it is an integer. The ids that clients choose may be negative. */
export function idOf(value: unknown, what: string): number {
  if (typeof value === 'number' && Number.isSafeInteger(value)) return value;
  throw malformed(`${what} must be an integer`);
}
