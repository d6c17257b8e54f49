/** `Database.function` and `Database.aggregate`. */

import {
  type Callable,
  defineAggregate,
  defineFunction,
  type Definition,
} from '../driver/functions.ts';
import { arityOf, callbackOf, firstString, flagOf, type Given, optionsAt } from './arguments.ts';
import { wrongArgument } from './errors.ts';
import type { State } from './state.ts';
import { fromSql, toSql } from './values.ts';

/** As in the original. */
const ARGUMENTS_MAX = 100;

/** Takes a name, perhaps options, and a function. */
export function addFunction(state: State, [first, second, third]: readonly unknown[]): void {
  const name = firstString(first);
  const call = typeof second === 'function' ? second : third;
  if (typeof call !== 'function') throw wrongArgument('last', 'a function');
  const options = call === second ? {} : optionsAt('second', second);
  requireName(name);
  const definition = definitionOf(state, { name, options }, () => arityOf(call));
  defineFunction(state.link, definition, call as Callable);
}

/** Takes a name and options. */
export function addAggregate(state: State, [first, second]: readonly unknown[]): void {
  const name = firstString(first);
  if (second === undefined || second === null) throw wrongArgument('second', 'an options object');
  const options = optionsAt('second', second);
  requireName(name);
  const start = 'start' in options ? options['start'] : null;
  const step = callbackOf(options, 'step');
  if (step === null) throw new TypeError('Missing required option "step"');
  const inverse = callbackOf(options, 'inverse');
  const result = callbackOf(options, 'result');
  // The first parameter is the total.
  const arity = (): number => Math.max(1, arityOf(step), arityOf(inverse ?? step)) - 1;
  const definition = definitionOf(state, { name, options }, arity);
  defineAggregate(state.link, definition, { start, step, inverse, result, keepsTotal: true });
}

function requireName(name: string): void {
  if (name === '') throw new TypeError('User-defined function name cannot be an empty string');
}

function definitionOf(
  state: State,
  { name, options }: { readonly name: string; readonly options: Given },
  declaredArity: () => number,
): Definition {
  const definition = {
    name,
    fromSql: fromSql(flagOf(options, 'safeIntegers', state.hasBigints)),
    toSql: toSql(`User-defined function ${name}() returned`),
    isDeterministic: flagOf(options, 'deterministic'),
    isDirectOnly: flagOf(options, 'directOnly'),
    arity: flagOf(options, 'varargs') ? -1 : declaredArity(),
  };
  if (definition.arity > ARGUMENTS_MAX)
    throw new RangeError(`User-defined functions cannot have more than ${ARGUMENTS_MAX} arguments`);
  state.requireIdle();
  return definition;
}
