import type { Value } from '../../base/pure/value.ts';
import type { SessionState } from './session-state.ts';
import type { TableRights } from './table-rights.ts';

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
 * A condition under which a statement runs. `ok` and `error` test whether an earlier statement of
 * the request succeeded or failed. `step` is that statement's position, counted from 0. If that
 * statement was skipped, both tests are false.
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
  /** Whether results include the rows that the statements return. */
  readonly rows: boolean;
  /** If true, the statements are only prepared and described, not executed. */
  readonly describes?: boolean | undefined;
  /**
   * For a read that may have BEGIN, COMMIT and ROLLBACK: whether a transaction is open before it.
   * Those statements then decide whether its snapshot is kept.
   */
  readonly isInside?: boolean | undefined;
  /** If true, the request carries a part of a script; see script-part.ts. */
  readonly isScript?: boolean | undefined;
  /** If true, the request carries pages, and no SQL; see page-change.ts. */
  readonly isPages?: boolean | undefined;
  /** The term of the application's copy that writes. It must equal `Header.writer`. */
  readonly writer?: number | undefined;
  /** With `writer`: the blobs that the request names (`database/blobs/use.ts`). */
  readonly blobs?: Uint8Array | undefined;
  /** The format of the results (client protocol and output options), packed into a number. */
  readonly format: number;
  /** The tables that the client may access. Absent if access is unrestricted. */
  readonly rights?: TableRights | undefined;
  /** The state of the client's session. Absent if the request belongs to none. */
  readonly session?: SessionState | undefined;
}
