/** The errors of `better-sqlite3`. Applications compare their messages, so those are the same. */

import { namesOfCode } from '../../sqlite/result/result-codes.ts';
import type { SqliteError as EngineError } from '../../sqlite/wasm/errors.ts';
import type * as types from './types.ts';

function construct(message: unknown, code: unknown): Error {
  if (typeof code !== 'string') throw wrongArgument('second', 'a string');
  const target = (new.target as typeof construct | undefined) ?? construct;
  const error = Reflect.construct(Error, [String(message)], target) as types.SqliteError;
  error.code = code;
  return error;
}

Object.setPrototypeOf(construct, Error);
Object.setPrototypeOf(construct.prototype, Error.prototype);
for (const named of [construct, construct.prototype])
  Object.defineProperty(named, 'name', {
    value: 'SqliteError',
    writable: true,
    configurable: true,
  });

/** It is no `class`, because versions before 13 can be called without `new`. */
export const SqliteError = construct as unknown as types.SqliteErrorConstructor;

/** Returns what an application gets for an error of SQLite or of the storage. */
export function errorOf({ code, message, cause }: EngineError): Error {
  const error = new SqliteError(message, namesOfCode(code).extended);
  if (cause !== undefined)
    Object.defineProperty(error, 'cause', { value: cause, writable: true, configurable: true });
  return error;
}

/** `place` is an ordinal, such as `first`. */
export function wrongArgument(place: string, expected: string): TypeError {
  return new TypeError(`Expected ${place} argument to be ${expected}`);
}

/** For an option of the wrong type. */
export function wrongOption(name: string, expected: string): TypeError {
  return new TypeError(`Expected the "${name}" option to be ${expected}`);
}

/** For a connection that is closed. */
export function notOpen(): TypeError {
  return new TypeError('The database connection is not open');
}
