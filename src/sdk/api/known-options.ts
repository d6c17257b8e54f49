import { nearest } from '../../base/pure/nearest.ts';

/** The names of a set of options. An option that is itself a set of options has their names. */
export interface KnownOptions {
  readonly [name: string]: true | KnownOptions;
}

/** Lets the compiler check that a `KnownOptions` has exactly the names of `Options`. */
export type NamesOf<Options> = Record<keyof NonNullable<Options>, true | KnownOptions>;

/**
 * Emits a process warning for each option in `given` that `caller` does not know. It is no error,
 * because earlier releases accepted any name.
 */
export function warnOfUnknown(caller: string, given: object, known: KnownOptions): void {
  for (const problem of unknownIn(given, known, ''))
    process.emitWarning(`quorlite's ${caller} has no option ${problem}`, {
      code: 'QUORLITE_UNKNOWN_OPTION',
    });
}

function unknownIn(given: unknown, known: KnownOptions, path: string): string[] {
  if (typeof given !== 'object' || given === null) return [];
  return Object.entries(given).flatMap(([name, value]) => {
    const inner = Object.hasOwn(known, name) ? known[name] : undefined;
    if (inner === true || value === undefined) return [];
    if (inner !== undefined) return unknownIn(value, inner, `${path}${name}.`);
    const near = nearest(name, Object.keys(known));
    return `"${path}${name}". ${near === null ? 'Remove it' : `Did you mean "${path}${near}"?`}`;
  });
}
