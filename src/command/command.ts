import type { TableRights } from './table-rights.ts';

/**
 * A value as SQLite stores it: NULL, INTEGER (bigint), REAL (number), TEXT, BLOB. A number is
 * always REAL, also when it has no fraction.
 */
export type Value = null | bigint | number | string | Uint8Array;

/** One SQL statement with its parameters. */
export interface Statement {
  readonly sql: string;
  /** Values for the `?` and `?NNN` placeholders, in order. */
  readonly positional: readonly Value[];
  /** Values for `:name`, `@name` and `$name`. The names omit the prefix. */
  readonly named: readonly (readonly [name: string, value: Value])[];
  /** If present, the statement runs only when this condition is true. */
  readonly condition?: Condition;
}

/**
 * Decides whether a statement runs, based on whether earlier statements of the request succeeded.
 * `step` is the zero-based position of such a statement. A skipped statement counts as neither `ok`
 * nor `error`.
 */
export type Condition =
  | { readonly kind: 'ok' | 'error'; readonly step: number }
  | { readonly kind: 'not'; readonly condition: Condition }
  | { readonly kind: 'and' | 'or'; readonly conditions: readonly Condition[] }
  /** True if no transaction is open. */
  | { readonly kind: 'autocommit' };

/** The statements of a client request, with their execution options. */
export interface Work {
  readonly statements: readonly Statement[];
  /** If true, the first error rolls back all statements. Otherwise they are independent. */
  readonly transaction: boolean;
  /**
   * Whether queries return their rows. If false, a query's result has the same fields as a write's.
   */
  readonly rows: boolean;
  /** If true, the statements are only prepared and described, not executed. */
  readonly describes?: boolean;
  /**
   * How to encode the results, as a number from `formatToNumber`. Its lowest byte identifies the
   * client protocol.
   */
  readonly format: number;
  /** The tables that the client may access. Absent if access is unrestricted. */
  readonly rights?: TableRights;
}
