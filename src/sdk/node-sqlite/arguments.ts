/** Checks the arguments of applications. Each function returns its `value`, or throws. */

import { isUint8Array } from 'node:util/types';

import type { Callable } from '../driver/functions.ts';
import { bytesOf } from '../driver/values.ts';
import { coded, invalidType } from './errors.ts';

/** An object whose properties are not yet checked. */
export type Given = Readonly<Record<string, unknown>>;

/** Checks the argument `name`. */
export type Check<T> = (value: unknown, name: string) => T;

/** Takes a string. */
export const text: Check<string> = checkOf('a string', (value) => typeof value === 'string');

/** Takes true or false. */
export const flag: Check<boolean> = checkOf('a boolean', (value) => typeof value === 'boolean');

/** Takes an integer of 32 bits. */
export const integer: Check<number> = checkOf('an integer', isInt32);

/** Takes a function. */
export const callable: Check<Callable> = checkOf('a function', (one) => typeof one === 'function');

/** Takes any object. */
export const object: Check<Given> = checkOf('an object', isObject);

/** Takes a Uint8Array, such as a Buffer. */
export function bytes(value: unknown, name: string): Uint8Array {
  if (!isUint8Array(value)) throw mustBe(name, 'a Uint8Array');
  return bytesOf(value);
}

/** Takes the argument `options`, which may be left out. */
export function optionsOf(value: unknown): Given {
  return value === undefined ? {} : object(value, 'options');
}

/** Takes one option, which may be undefined. */
export function option<T>(options: Given, name: string, check: Check<T>): T | undefined {
  const value = options[name];
  return value === undefined ? undefined : check(value, `options.${name}`);
}

/** Takes the name of a file. A URL stays one, because SQLite reads its query. */
export function pathOf(value: unknown): string {
  const { href } = isObject(value) ? value : { href: undefined };
  const url = typeof href === 'string' && URL.canParse(href) ? href : undefined;
  const path = isUint8Array(value) ? Buffer.from(value).toString() : (url ?? value);
  if (typeof path !== 'string' || path.includes('\0'))
    throw mustBe('path', 'a string, Uint8Array, or URL without null bytes');
  if (url?.startsWith('file:') === false)
    throw coded(new TypeError('The URL must be of scheme file:'), 'ERR_INVALID_URL_SCHEME');
  return path;
}

/** Returns the error for the argument `name`. */
export function mustBe(name: string, expected: string): Error {
  return invalidType(`The "${name}" argument must be ${expected}.`);
}

/** Whether `value` is an integer of 32 bits. */
export function isInt32(value: unknown): value is number {
  return typeof value === 'number' && Object.is(value | 0, value);
}

/** A function is an object too. */
export function isObject(value: unknown): value is Given {
  return typeof value === 'function' || (typeof value === 'object' && value !== null);
}

function checkOf<T>(expected: string, isValid: (value: unknown) => boolean): Check<T> {
  return (value, name) => {
    if (!isValid(value)) throw mustBe(name, expected);
    return value as T;
  };
}
