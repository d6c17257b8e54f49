import type { Value } from '../../base/pure/value.ts';
import type { Statement } from '../request/command.ts';
import { RESULT, SqliteError } from '../wasm/errors.ts';

/** The parameter values of one statement. */
export interface Binding {
  /** A value per parameter. */
  readonly values: readonly Value[];
  /** How many positional values this and earlier statements of the SQL text have consumed. */
  readonly used: number;
}

/**
 * Chooses a value for each parameter in `names`. A value named `x` is bound to `:x`, `@x` and `$x`.
 * The remaining parameters take the positional values in order. The first `used` positional values
 * are skipped, because earlier statements of the same SQL text have consumed them. Extra values are
 * ignored, as in rqlite.
 *
 * @throws {SqliteError} when a parameter has no value
 */
export function bindingOf(
  names: readonly (string | null)[],
  { positional, named }: Statement,
  used: number,
): Binding {
  const want = names.length;
  if (named.length > 0) return bindNamed(names, { positional, named: new Map(named) }, used);
  if (used === 0 && positional.length === want) return { values: positional, used: want };
  const got = positional.length - used;
  if (got < want) throw tooFew(want, got);
  return { values: positional.slice(used, used + want), used: used + want };
}

function bindNamed(
  names: readonly (string | null)[],
  given: { readonly positional: readonly Value[]; readonly named: ReadonlyMap<string, Value> },
  used: number,
): Binding {
  const { positional, named } = given;
  const missing: string[] = [];
  let next = used;
  const values = names.map((name) => {
    const key = name === null ? undefined : [name.slice(1), name].find((key) => named.has(key));
    if (key !== undefined) return named.get(key) ?? null;
    if (next >= positional.length) missing.push(name ?? '?');
    return positional[next++] ?? null;
  });
  if (missing.length > 0) throw tooFew(names.length, names.length - missing.length, missing);
  return { values, used: next };
}

function tooFew(want: number, got: number, missing: readonly string[] = []): SqliteError {
  const message = `not enough args to execute query: want ${want} got ${Math.max(0, got)}`;
  const detail = missing.length > 0 ? `: no value for ${missing.join(', ')}` : '';
  return new SqliteError(RESULT.error, message + detail);
}
