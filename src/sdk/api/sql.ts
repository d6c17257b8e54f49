import { QuorliteError } from '../../base/pure/errors.ts';
import type { Value } from '../../base/pure/value.ts';
import type { Statement } from '../../sqlite/request/command.ts';
import { PARAMETERS_MAX } from '../../sqlite/request/limits.ts';
import { toStored } from '../../sqlite/request/to-stored.ts';
import { StatementSplitter } from '../../sqlite/text/splitter.ts';
import type { Bindings, Parameter } from './value.ts';

/** A statement with its parameters, created by the `sql` template tag. */
export class Sql implements Statement {
  readonly sql: string;
  /** Values for the `?` placeholders, in order. */
  readonly positional: readonly Value[];
  /** Named parameters, without the `:`, `@` or `$` prefix. */
  readonly named: readonly (readonly [name: string, value: Value])[];

  /** @throws {QuorliteError} `invalid-request` when a value cannot be stored */
  constructor(sql: string, bindings: Bindings = []) {
    this.sql = sql;
    ({ positional: this.positional, named: this.named } = bind(bindings as Given, toStored));
  }
}

/** A value or a SQL fragment that can be interpolated into a template. */
export type TemplateValue = Parameter | Sql;

type Given = readonly Parameter[] | Readonly<Record<string, Parameter>>;

const NONE: Sql['named'] = [];

/** Caches the SQL text of each template, keyed by the identity of its strings array. */
const texts = new WeakMap<TemplateStringsArray, string>();

/**
 * Builds a statement or SQL fragment in which each `${…}` value is bound as a parameter. Fragments
 * can be nested in other templates.
 *
 * @throws {QuorliteError} `invalid-request` if a value cannot be stored or is inside quotes, or if
 *   a nested fragment has named parameters
 *
 * @example
 * const filter = onlyLarge ? sql`AND population > ${1_000_000}` : sql``;
 * const rows = await db.query(sql`SELECT name FROM city WHERE country = ${'NO'} ${filter}`);
 */
export function sql(strings: TemplateStringsArray, ...values: readonly TemplateValue[]): Sql {
  const text = textOf(strings);
  if (values.every(isParameter)) return new Sql(text, values);
  let joined = strings[0] ?? '';
  const parameters: Value[] = [];
  values.forEach((value, at) => {
    const part = value instanceof Sql ? value : null;
    if (part === null) parameters.push(toStored(value as Parameter));
    else parameters.push(...positionalOf(part));
    joined += (part?.sql ?? PLACEHOLDER) + (strings[at + 1] ?? '');
  });
  return new Sql(joined, parameters);
}

/**
 * Builds a fragment of values or fragments with commas between them, as for `IN (…)`. The list may
 * be empty.
 *
 * @throws {QuorliteError} `invalid-request` if a value cannot be stored, or `too-large` for more
 *   than 32,766 values
 *
 * @example
 * const cities = await db.query`SELECT name FROM city WHERE id IN (${list([1, 2, 3])})`;
 */
export function list(values: readonly TemplateValue[]): Sql {
  // `Array.from` would take a string as a list of its characters.
  const isArray: boolean = Array.isArray(values);
  if (!isArray) throw new QuorliteError('invalid-request', 'Cannot build a list: pass an array');
  const parts = Array.from(values, (value) =>
    isParameter(value) ? new Sql(PLACEHOLDER, [value]) : value,
  );
  const parameters = parts.flatMap(positionalOf);
  if (parameters.length <= PARAMETERS_MAX)
    return new Sql(parts.map((part) => part.sql).join(', '), parameters);
  throw new QuorliteError(
    'too-large',
    `Cannot build a list of ${parameters.length} values: the limit is ${PARAMETERS_MAX}. ` +
      'Pass them as one JSON text, and use IN (SELECT value FROM json_each(?))',
  );
}

/**
 * The placeholder for a value. The space keeps a digit that follows in the template from being read
 * as a parameter number, as in `?1`.
 */
const PLACEHOLDER = '? ';

function textOf(strings: TemplateStringsArray): string {
  let text = texts.get(strings);
  if (text === undefined) {
    refuseQuoted(strings);
    text = strings.join(PLACEHOLDER);
    texts.set(strings, text);
  }
  return text;
}

/**
 * Throws if a template has a `${…}` inside SQL quotes or a comment. SQLite would not see a
 * placeholder there, so the later values would be bound to the wrong parameters.
 */
function refuseQuoted(strings: readonly string[]): void {
  const splitter = new StatementSplitter();
  for (const before of strings.slice(0, -1)) {
    splitter.push(before);
    splitter.push(PLACEHOLDER);
    const inside = splitter.pending();
    if (inside === 'string' || inside === 'name' || inside === 'comment') {
      const text = `Cannot bind the value after ${JSON.stringify(before.slice(-20))}`;
      const reason = 'it is in quotes or in a comment, where SQL allows no parameters';
      throw new QuorliteError('invalid-request', `${text}: ${reason}`);
    }
  }
}

/**
 * Returns the positional parameters of a nested SQL fragment. Throws if the fragment has named
 * parameters, because their names could clash with those of another fragment.
 */
function positionalOf({ positional, named }: Sql): Sql['positional'] {
  if (named.length === 0) return positional;
  const text = 'Cannot nest an SQL fragment that has named parameters';
  throw new QuorliteError('invalid-request', `${text}. Use positional parameters instead`);
}

function isParameter(value: TemplateValue): value is Parameter {
  return !(value instanceof Sql);
}

/** Converts positional or named parameters by applying `store` to each value. */
export function bind<T>(
  given: readonly T[] | Readonly<Record<string, T>>,
  store: (value: T) => Value,
): Pick<Statement, 'positional' | 'named'> {
  if (isList(given)) return { positional: given.map(store), named: NONE };
  const named = Object.entries(given);
  return {
    positional: [],
    named: named.map(([name, value]) => [name.replace(/^[:@$]/, ''), store(value)]),
  };
}

function isList<T>(given: readonly T[] | Readonly<Record<string, T>>): given is readonly T[] {
  return Array.isArray(given);
}
