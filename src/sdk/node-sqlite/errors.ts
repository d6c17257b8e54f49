/** The errors of `node:sqlite`. Applications compare their messages, so those are the same. */

import { describeCode, type SqliteError } from '../../sqlite/wasm/errors.ts';

/** Returns what an application gets for an error of SQLite or of the storage. */
export function errorOf({ code, message, cause }: SqliteError): Error {
  const error = new Error(message, cause === undefined ? undefined : { cause });
  return Object.assign(coded(error, 'ERR_SQLITE_ERROR'), {
    errcode: code,
    errstr: describeCode(code),
  });
}

/** Gives `error` one of Node's codes. */
export function coded(error: Error, code: string): Error {
  return Object.assign(error, { code });
}

/** For a call that is not possible now. */
export function invalidState(message: string): Error {
  return coded(new Error(message), 'ERR_INVALID_STATE');
}

/** For an argument of the wrong type. */
export function invalidType(message: string): Error {
  return coded(new TypeError(message), 'ERR_INVALID_ARG_TYPE');
}

/** For an argument of the right type. */
export function invalidValue(message: string): Error {
  return coded(new TypeError(message), 'ERR_INVALID_ARG_VALUE');
}

/** For a number. */
export function outOfRange(message: string): Error {
  return coded(new RangeError(message), 'ERR_OUT_OF_RANGE');
}

/** For a class whose objects only a connection creates. */
export function illegalConstructor(): Error {
  return coded(new Error('Illegal constructor'), 'ERR_ILLEGAL_CONSTRUCTOR');
}

/** For a connection that is closed. */
export function notOpen(): Error {
  return invalidState('database is not open');
}
