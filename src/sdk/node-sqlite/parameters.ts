/** Matches the arguments of a call with the parameters of a statement. */

import type { Value } from '../../base/pure/value.ts';
import { describeCode, RESULT, SqliteError } from '../../sqlite/wasm/errors.ts';
import { type Given, isObject } from './arguments.ts';
import { errorOf, invalidState } from './errors.ts';
import type { Modes } from './state.ts';
import { isBinary, toParameter } from './values.ts';

/** The parameters of one statement. */
export class Parameters {
  readonly #names: readonly (string | null)[];
  /** Positions by name, and by name without its prefix. Each is made at its first use. */
  #full: ReadonlyMap<string | null, number> | undefined;
  #bare: ReadonlyMap<string, number> | undefined;

  constructor(names: readonly (string | null)[]) {
    this.#names = names;
  }

  /** The first of `given` may hold the named parameters. One without a value is NULL. */
  match(given: readonly unknown[], modes: Readonly<Modes>): Value[] {
    const names = this.#names;
    const values = names.map((): Value => null);
    const [first] = given;
    const hasNamed = isObject(first) && !isBinary(first);
    if (hasNamed) this.#addNamed(values, first, modes);
    let at = 0;
    for (let next = hasNamed ? 1 : 0; next < given.length; next++) {
      while (names[at]?.startsWith('?') === false) at++;
      const value = toParameter(given[next], at);
      if (at >= names.length)
        throw errorOf(new SqliteError(RESULT.range, describeCode(RESULT.range)));
      values[at++] = value;
    }
    return values;
  }

  #addNamed(values: Value[], named: Given, modes: Readonly<Modes>): void {
    this.#full ??= new Map(this.#names.map((name, at) => [name, at]));
    const bare = modes.allowBareNamedParameters ? this.#bareNames() : undefined;
    for (const key of Object.keys(named)) {
      const at = this.#full.get(key) ?? bare?.get(key);
      if (at !== undefined) values[at] = toParameter(named[key], at);
      else if (!modes.allowUnknownNamedParameters)
        throw invalidState(`Unknown named parameter '${key}'`);
    }
  }

  #bareNames(): ReadonlyMap<string, number> {
    if (this.#bare !== undefined) return this.#bare;
    const bare = new Map<string, number>();
    for (const [at, name] of this.#names.entries()) {
      if (name === null) continue;
      const key = name.slice(1);
      const other = bare.get(key);
      if (other !== undefined) {
        const conflict = `conflicting names '${String(this.#names[other])}' and '${name}'`;
        throw invalidState(`Cannot create bare named parameter '${key}' because of ${conflict}.`);
      }
      bare.set(key, at);
    }
    this.#bare = bare;
    return bare;
  }
}
