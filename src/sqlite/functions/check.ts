import { QuorliteError } from '../../base/pure/errors.ts';
import type { AggregateFunction, ScalarFunction } from './exported.ts';

const OPTIONS = {
  deterministic: 'boolean',
  directOnly: 'boolean',
  varargs: 'boolean',
  integers: 'any',
};
const SCALAR = { call: 'function', ...OPTIONS };
const AGGREGATE = {
  start: 'any',
  step: 'function',
  inverse: 'function',
  result: 'function',
  ...OPTIONS,
};

/**
 * Checks that every export of a module is a valid SQL function, and returns them by name.
 *
 * @throws {QuorliteError} `configuration`, with the name of the invalid export
 */
export function checkExports(
  exported: Readonly<Record<string, unknown>>,
): Map<string, ScalarFunction | AggregateFunction> {
  const functions = new Map<string, ScalarFunction | AggregateFunction>();
  const known = new Set<string>();
  for (const [name, given] of Object.entries(exported)) {
    if (name === 'default') throw refused(name, 'is not supported. Export each function by name');
    if (known.has(name.toLowerCase()))
      throw refused(name, 'differs from another export only in letter case, which SQL ignores');
    known.add(name.toLowerCase());
    functions.set(name, checkOne(name, typeof given === 'function' ? { call: given } : given));
  }
  if (functions.size === 0) throw new QuorliteError('configuration', 'the module has no exports');
  return functions;
}

/** Builds the configuration error for an export that is not a valid SQL function. */
export function refused(name: string, reason: string): QuorliteError {
  return new QuorliteError('configuration', `export "${name}" ${reason}`);
}

function checkOne(name: string, given: unknown): ScalarFunction | AggregateFunction {
  const isObject = typeof given === 'object' && given !== null;
  if (!isObject || !('call' in given || 'step' in given))
    throw refused(name, 'must be a function, or an object with "call" or "step"');
  const types: Readonly<Record<string, string>> = 'call' in given ? SCALAR : AGGREGATE;
  for (const [key, value] of Object.entries(given)) {
    const type = types[key];
    if (type === undefined)
      throw refused(name, `has an unknown option "${key}"; use ${Object.keys(types).join(', ')}`);
    if (value !== undefined && type !== 'any' && typeof value !== type)
      throw refused(name, `must have a ${type} as its "${key}" property`);
  }
  if ('integers' in given && !['number', 'bigint', undefined].includes(given.integers as string))
    throw refused(name, 'must set "integers" to "number" or "bigint"');
  return given as ScalarFunction | AggregateFunction;
}
