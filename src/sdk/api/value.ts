import type { Value } from '../../base/pure/value.ts';
/** A statement parameter. `true` and `false` are stored as 1 and 0. */
export type Parameter = Value | boolean;

/** Statement parameters: an array for `?`, or an object for `:name`, `@name` and `$name`. */
export type Bindings = readonly Parameter[] | Readonly<Record<string, Parameter>> | Fields;

/**
 * An object that is not a collection. TypeScript does not accept a value whose type is an interface
 * or a class as a `Record`. The values of such an object are checked only when the statement runs.
 */
type Fields = object & { readonly [Symbol.iterator]?: never; readonly then?: never };
