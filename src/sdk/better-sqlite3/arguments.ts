/** Checks the arguments of applications. */

import type { Callable } from '../driver/functions.ts';
import { wrongArgument, wrongOption } from './errors.ts';

/** An object of options. One that is present must be valid, even if it is undefined. */
export type Given = Readonly<Record<string, unknown>>;

/** Returns the first argument, which must be a string. */
export function firstString(value: unknown): string {
  if (typeof value !== 'string') throw wrongArgument('first', 'a string');
  return value;
}

/** Returns the options that are the argument at `place`, and may be left out. */
export function optionsAt(place: string, value: unknown): Given {
  if (value === undefined || value === null) return {};
  if (typeof value !== 'object') throw wrongArgument(place, 'an options object');
  return value as Given;
}

/** Returns the only argument of a switch such as `pluck`. Without one, the switch is on. */
export function switchOf(values: readonly unknown[]): boolean {
  const [value] = values.length === 0 ? [true] : values;
  if (typeof value !== 'boolean') throw wrongArgument('first', 'a boolean');
  return value;
}

/** Returns an option that is true or false. */
export function flagOf(options: Given, name: string, absent: boolean = false): boolean {
  const value = name in options ? options[name] : absent;
  if (typeof value !== 'boolean') throw wrongOption(name, 'a boolean');
  return value;
}

/** Returns an option that is a function, or null if there is none. */
export function callbackOf(options: Given, name: string): Callable | null {
  const value = options[name] ?? null;
  if (value !== null && typeof value !== 'function') throw wrongOption(name, 'a function');
  return value as Callable | null;
}

/** Returns the schema that the option `attached` names. */
export function schemaOf(options: Given): string {
  const value = 'attached' in options ? options['attached'] : 'main';
  if (typeof value !== 'string') throw wrongOption('attached', 'a string');
  if (value === '') throw new TypeError('The "attached" option cannot be an empty string');
  return value;
}

/** Returns the number of parameters that a function declares. */
export function arityOf({ length }: { readonly length: number }): number {
  if (Number.isInteger(length) && length >= 0) return length;
  throw new TypeError('Expected function.length to be a positive integer');
}
