/**
 * Rules for the arguments and options of public calls, which JavaScript passes without types. A
 * rule refuses a value only if the call would go wrong or never end. If programs may rely on a
 * doubtful value, the rule warns.
 */

import { QuorliteError } from '../../base/pure/errors.ts';
import { warnOnce } from '../../base/system/warn-once.ts';

/** Returns the value to use for `name` in a call of `caller`. Undefined selects the default. */
export type Rule = (value: unknown, caller: string, name: string) => unknown;

/** The longest time limit: 24 days. Node fires a timer of 25 days at once. */
export const DURATION_MS_MAX: number = 24 * 86_400_000;

/** No settings are nested this deeply, but a cycle is. */
const FIELDS_DEPTH_MAX = 16;

/** The calls whose input is a configuration, and not a request. */
const OPENERS: ReadonlySet<string> = new Set(['open()', 'connect()']);

/** Returns the error for input that `caller` cannot use. */
export function refusal(caller: string, problem: string): QuorliteError {
  const code = OPENERS.has(caller) ? 'configuration' : 'invalid-request';
  return new QuorliteError(code, `Cannot call ${caller}: ${problem}`);
}

/** Warns of input that `caller` accepts, although it is probably a mistake. */
export function warnOfInput(caller: string, problem: string): void {
  warnOnce('QUORLITE_INVALID_ARGUMENT', `In quorlite's ${caller}, ${problem}`);
}

/** Names the type of a value for a message. The content may be secret. */
export function typeNameOf(value: unknown): string {
  if (value === undefined || value === null || Number.isNaN(value)) return String(value);
  if (value === '') return 'an empty string';
  if (value instanceof Promise) return 'a Promise (await it first)';
  const type = typeof value === 'object' ? tagOf(value) : typeof value;
  return `${/^[AEIO]/.test(type) ? 'an' : 'a'} ${type}`;
}

/** Whether `value` keeps its content in properties, unlike an array, a Map or a Date. */
export function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  if (value.constructor === Object || tagOf(value) === 'Object') return true;
  return !(Symbol.iterator in value) && Object.keys(value).length > 0;
}

/** Returns a rule that refuses each value for which `holds` is false. */
export function required(expected: string, holds: (value: unknown) => boolean): Rule {
  return (value, caller, name) => {
    if (holds(value)) return value;
    throw refusal(caller, `${name} must be ${expected}, not ${typeNameOf(value)}`);
  };
}

/** Returns `rule` for a value that may be left out, as by `condition && value`. */
export function optional(rule: Rule): Rule {
  return (value, caller, name) => (isAbsent(value) ? undefined : rule(value, caller, name));
}

/** Returns a rule for one of `words`. It refuses others, or warns and uses `fallback`. */
export function oneOf(words: readonly string[], fallback?: string): Rule {
  return optional((value, caller, name) => {
    if (words.includes(value as string)) return value;
    const isText = typeof value === 'string';
    const given = isText ? JSON.stringify(value.slice(0, 40)) : typeNameOf(value);
    const problem = `${name} must be one of ${words.join(', ')}, not ${given}`;
    if (fallback === undefined) throw refusal(caller, problem);
    warnOfInput(caller, `${problem}. It counts as ${fallback}`);
    return fallback;
  });
}

/** A number, also as a bigint or as the text of an environment variable. */
export function checkNumber(value: unknown, caller: string, name: string): number | undefined {
  if (isAbsent(value)) return undefined;
  const number = typeof value === 'string' || typeof value === 'bigint' ? Number(value) : value;
  if (typeof number === 'number' && !Number.isNaN(number)) return number;
  warnOfInput(caller, `${name} must be a number, not ${typeNameOf(value)}. The default applies`);
  return undefined;
}

/** A time limit in milliseconds. */
export const TIMEOUT: Rule = (value, caller, name) => {
  const ms = checkNumber(value, caller, name);
  if (ms === undefined) return undefined;
  if (ms > 0) return Math.min(Math.ceil(ms), DURATION_MS_MAX);
  warnOfInput(caller, `${name} is not above 0, which leaves no time. For no limit, pass Infinity`);
  return 0;
};

/** An upper bound, for which Infinity means none. */
export const BOUND: Rule = (value, caller, name) => {
  const bound = checkNumber(value, caller, name);
  if (bound === undefined || bound > DURATION_MS_MAX) return undefined;
  return Math.max(0, Math.ceil(bound));
};

/** A log index to wait for. */
export const LOG_INDEX: Rule = (value, caller, name) => {
  const index = checkNumber(value, caller, name);
  if (index === undefined) return undefined;
  if (index <= Number.MAX_SAFE_INTEGER) return Math.max(0, Math.ceil(index));
  throw refusal(caller, `${name} must be the index of a result, not ${index}`);
};

/** A boolean. */
export const FLAG: Rule = (value, caller, name) => {
  if (typeof value !== 'boolean' && value !== null)
    warnOfInput(caller, `${name} must be true or false, not ${typeNameOf(value)}`);
  return value;
};

/** A boolean that keeps a call from changing something, so it may not be overlooked. */
export const SAFEGUARD: Rule = optional((value, caller, name) => {
  if (value === true || value === 1) return true;
  if (typeof value === 'string' && /^(?:1|true|y|yes|on)$/i.test(value)) return true;
  if (value === 0) return false;
  throw refusal(caller, `${name} must be true or false, not ${typeNameOf(value)}`);
});

/** A function. */
export const CALLBACK: Rule = required('a function', (value) => typeof value === 'function');

/** An `AbortSignal`. A test runner may have its own class of that name. */
export const SIGNAL: Rule = optional(
  required('an AbortSignal, such as controller.signal', (value) => has(value, 'addEventListener')),
);

/** A name. A number, or an id with a `toString` of its own, stands for its text. */
export function checkName(value: unknown, caller: string, name: string): string {
  const isId = isRecord(value) && hasOwnText(value);
  const text = isId || typeof value === 'bigint' || Number.isFinite(value) ? String(value) : value;
  if (typeof text !== 'string' || text === '')
    throw refusal(caller, `${name} must be a string with content, not ${typeNameOf(value)}`);
  if (!text.isWellFormed()) throw refusal(caller, `${name} has half of a Unicode character`);
  return text;
}

/** A name that has a default. An empty name is a mistake, and must not select that default. */
export const OPTIONAL_NAME: Rule = (value, caller, name) =>
  value === undefined || value === null ? undefined : checkName(value, caller, name);

/** An array of names. */
export const NAME_LIST: Rule = (value, caller, name) => {
  if (!Array.isArray(value))
    throw refusal(caller, `${name} must be an array of strings, not ${typeNameOf(value)}`);
  return Array.from(value, (item, at) =>
    item === '' ? '' : checkName(item, caller, `${name}[${at}]`),
  );
};

/** An object whose fields the node checks. JSON must be able to carry them there. */
export const FIELDS: Rule = (value, caller, name) => {
  if (!isRecord(value))
    throw refusal(caller, `${name} must be an object, not ${typeNameOf(value)}`);
  const check = (part: unknown, path: readonly string[]): void => {
    if (path.length > FIELDS_DEPTH_MAX) throw refusal(caller, `${name} is nested too deeply`);
    if (Array.isArray(part) || isRecord(part))
      for (const [key, inner] of Object.entries(part)) check(inner, [...path, key]);
    else if (isLostInJson(part))
      throw refusal(caller, `${path.join('.')} cannot be ${typeNameOf(part)}`);
  };
  check(value, [name]);
  return value;
};

/** Whether `value` is an object with this method. */
export function has(value: unknown, method: string | symbol): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return typeof Reflect.get(value, method) === 'function';
}

function hasOwnText(value: unknown): boolean {
  return has(value, 'toString') && !String(value).startsWith('[object ');
}

function isLostInJson(value: unknown): boolean {
  if (typeof value === 'object') return value !== null && !has(value, 'toJSON');
  return ['bigint', 'function', 'symbol'].includes(typeof value) || Number.isNaN(value);
}

function isAbsent(value: unknown): boolean {
  return value === undefined || value === null || value === false || value === '';
}

function tagOf(value: object): string {
  return Object.prototype.toString.call(value).slice('[object '.length, -1);
}
