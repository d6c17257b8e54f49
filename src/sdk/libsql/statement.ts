import type { Value } from '../../base/pure/value.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { toStored } from '../../sqlite/request/to-stored.ts';
import { bind } from '../api/sql.ts';
import type { InArgs, InStatement, InValue } from './types.ts';

/** A statement in one of the forms that libSQL takes. */
export type Given = InStatement | [sql: string, args?: InArgs | undefined];

/**
 * Converts a libSQL statement to a quorlite statement.
 *
 * @throws {TypeError | RangeError | QuorliteError} when a value cannot be stored
 */
export function toStatement(given: Given): Statement {
  if (typeof given === 'string') return { sql: given, positional: [], named: [] };
  const [sql, args = []] = Array.isArray(given) ? given : [given.sql, given.args];
  return { sql, ...bind<InValue>(args, store) };
}

/**
 * Converts a parameter to a SQLite value. As in libSQL, every JavaScript number is bound as REAL.
 * SQLite still stores a whole number as an integer if the column has INTEGER affinity.
 */
function store(value: InValue): Value {
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new RangeError(`Cannot store ${value}: a parameter must be a finite number`);
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) !== value)
    throw new RangeError(`Cannot store the bigint ${value}: integers must fit in 64 bits`);
  // JavaScript callers can pass values that the types forbid.
  if ((value as unknown) === undefined) throw new TypeError('Cannot store undefined: pass null');
  if (typeof value === 'number') return value;
  if (value instanceof Date) return value.getTime();
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  return toStored(value);
}
