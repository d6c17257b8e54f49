/** `function`, `aggregate` and `setAuthorizer` of a connection. */

import type { Authorizer } from '../../sqlite/wasm/hooks.ts';
import {
  type Callable,
  defineAggregate,
  defineFunction,
  type Definition,
} from '../driver/functions.ts';
import { callable, flag, type Given, isInt32, mustBe, object, option, text } from './arguments.ts';
import { constants } from './constants.ts';
import { invalidType } from './errors.ts';
import type { State } from './state.ts';
import { fromSql, toSql } from './values.ts';

/** Takes a name, perhaps options, and a function. */
export function addFunction(state: State, given: readonly unknown[]): void {
  const name = text(given[0], 'name');
  const options = given.length < 3 ? {} : object(given[1], 'options');
  const { isVariadic, ...common } = definitionOf(name, options);
  const call = callable(given[given.length < 3 ? 1 : 2], 'function');
  const arity = isVariadic ? -1 : lengthOf(call, 'function');
  state.requireOpen();
  defineFunction(state.link, { ...common, arity }, call);
}

/** Takes a name and options. */
export function addAggregate(state: State, first: unknown, second: unknown): void {
  const name = text(first, 'name');
  const options = object(second, 'options');
  const { start, result } = options;
  if (start === undefined) throw mustBe('options.start', 'a function or a primitive value');
  const step = callable(options['step'], 'options.step');
  const { isVariadic, ...common } = definitionOf(name, options);
  const inverse = option(options, 'inverse', callable) ?? null;
  // The first parameter is the total.
  const declared = (): number =>
    Math.max(1, lengthOf(step, 'options.step'), lengthOf(inverse ?? step, 'options.inverse')) - 1;
  const definition = { ...common, arity: isVariadic ? -1 : declared() };
  const finish = typeof result === 'function' ? (result as Callable) : null;
  state.requireOpen();
  const reducer = { start, step, inverse, result: finish, keepsTotal: false };
  defineAggregate(state.link, definition, reducer);
}

/** Takes a function, or null. */
export function setAuthorizer(state: State, given: unknown): void {
  if (given !== null && typeof given !== 'function') throw mustBe('callback', 'a function or null');
  const { link } = state;
  const decide: Authorizer = (...action) => {
    state.isAuthorizing = true;
    const ask = (): number => answerOf((given as Callable)(...action));
    const answer = link.decide<number>(ask, constants.SQLITE_DENY);
    state.isAuthorizing = false;
    return answer;
  };
  link.call(() => link.connection.setAuthorizer(given === null ? null : decide));
}

function answerOf(answer: unknown): number {
  if (!isInt32(answer))
    throw new TypeError('Authorizer callback must return an integer authorization code');
  if (answer < constants.SQLITE_OK || answer > constants.SQLITE_IGNORE)
    throw new RangeError('Authorizer callback returned a invalid authorization code');
  return answer;
}

function definitionOf(
  name: string,
  options: Given,
): Omit<Definition, 'arity'> & { readonly isVariadic: boolean } {
  const isSet = (property: string): boolean => option(options, property, flag) === true;
  return {
    name,
    fromSql: fromSql(isSet('useBigIntArguments')),
    toSql,
    isVariadic: isSet('varargs'),
    isDeterministic: isSet('deterministic'),
    isDirectOnly: isSet('directOnly'),
  };
}

function lengthOf({ length }: Callable, name: string): number {
  if (isInt32(length)) return length;
  throw invalidType(`The "${name}.length" property must be an integer.`);
}
