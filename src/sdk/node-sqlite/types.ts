/** The interface of `node:sqlite`, with the names that it has in `@types/node`. */

import type { PathLike } from 'node:fs';

/** A value for a parameter, or from a function. */
export type SQLInputValue = null | number | bigint | string | NodeJS.ArrayBufferView;

/** A value in a row, or for a function. */
export type SQLOutputValue = null | number | bigint | string | Uint8Array<ArrayBuffer>;

type Row = Record<string, SQLOutputValue>;
type Named = Record<string, SQLInputValue>;

/** How a statement takes parameters and returns rows. The defaults are those of its connection. */
export interface PrepareOptions {
  readBigInts?: boolean | undefined;
  returnArrays?: boolean | undefined;
  /** Whether a named parameter may be given without its prefix. Default true. */
  allowBareNamedParameters?: boolean | undefined;
  allowUnknownNamedParameters?: boolean | undefined;
}

/** See https://www.sqlite.org/c3ref/c_limit_attached.html. */
export interface DatabaseLimits {
  length: number;
  sqlLength: number;
  column: number;
  exprDepth: number;
  compoundSelect: number;
  vdbeOp: number;
  functionArg: number;
  attach: number;
  likePatternLength: number;
  variableNumber: number;
  triggerDepth: number;
}

/** The options of the constructor. */
export interface DatabaseSyncOptions extends PrepareOptions {
  /** Default true. */
  open?: boolean | undefined;
  readOnly?: boolean | undefined;
  /** Default true. */
  enableForeignKeyConstraints?: boolean | undefined;
  enableDoubleQuotedStringLiterals?: boolean | undefined;
  allowExtension?: boolean | undefined;
  /** How many milliseconds a statement waits for a lock. Default 0. */
  timeout?: number | undefined;
  /** Default true. */
  defensive?: boolean | undefined;
  limits?: { [Name in keyof DatabaseLimits]?: number | undefined } | undefined;
}

/** The options of a function. */
export interface FunctionOptions {
  deterministic?: boolean | undefined;
  directOnly?: boolean | undefined;
  useBigIntArguments?: boolean | undefined;
  varargs?: boolean | undefined;
}

/** An aggregate, which is also a window function if it has `inverse`. */
export interface AggregateOptions<Total = SQLInputValue> extends FunctionOptions {
  start: Total | (() => Total);
  step: (total: Total, ...values: SQLOutputValue[]) => Total;
  result?: ((total: Total) => SQLInputValue) | undefined;
  inverse?: ((total: Total, ...values: SQLOutputValue[]) => Total) | undefined;
}

/** A virtual table. `rows` gets the values of the hidden columns, and gives those of the others. */
export interface ModuleOptions {
  columns: readonly {
    name: string;
    type: 'INTEGER' | 'TEXT' | 'REAL' | 'BLOB' | 'ANY';
    hidden?: boolean | undefined;
  }[];
  rows: (...values: SQLOutputValue[]) => Iterable<readonly SQLInputValue[]>;
  directOnly?: boolean | undefined;
  useBigIntArguments?: boolean | undefined;
}

/** What a session records. */
export interface CreateSessionOptions {
  table?: string | undefined;
  db?: string | undefined;
}

/** How a changeset is applied. */
export interface ApplyChangesetOptions {
  filter?: ((table: string) => boolean) | undefined;
  /** Takes and returns one of the `SQLITE_CHANGESET_` constants. Default: abort. */
  onConflict?: ((kind: number) => number) | undefined;
}

/** Which database `deserialize` replaces. */
export interface DeserializeOptions {
  dbName?: string | undefined;
}

/** Returns `SQLITE_OK`, `SQLITE_DENY` or `SQLITE_IGNORE`. */
export type Authorizer = (
  ...action: [
    action: number,
    first: string | null,
    second: string | null,
    database: string | null,
    triggerOrView: string | null,
  ]
) => number;

/** A connection. */
export interface DatabaseSync extends Disposable {
  readonly isOpen: boolean;
  readonly isTransaction: boolean;
  readonly limits: DatabaseLimits;
  open(): void;
  close(): void;
  exec(sql: string): void;
  prepare(sql: string, options?: PrepareOptions): StatementSync;
  createTagStore(statementsMax?: number): SQLTagStore;
  function(name: string, call: (...values: SQLOutputValue[]) => SQLInputValue): void;
  function(
    name: string,
    options: FunctionOptions,
    call: (...values: SQLOutputValue[]) => SQLInputValue,
  ): void;
  aggregate(name: string, options: AggregateOptions): void;
  aggregate<Total>(name: string, options: AggregateOptions<Total>): void;
  createModule(name: string, options: ModuleOptions): void;
  setAuthorizer(decide: Authorizer | null): void;
  enableDefensive(isOn: boolean): void;
  enableLoadExtension(isOn: boolean): void;
  /** Always throws: SQLite in WebAssembly cannot load C code. */
  loadExtension(path: string, entryPoint?: string): void;
  /** Returns null for a database in memory. */
  location(schema?: string): string | null;
  serialize(schema?: string): Uint8Array<ArrayBuffer>;
  /** Makes this connection use a copy of `image` in memory, which is not replicated. */
  deserialize(image: Uint8Array, options?: DeserializeOptions): void;
  createSession(options?: CreateSessionOptions): Session;
  /** Returns false if it was aborted, and then changes nothing. */
  applyChangeset(changeset: Uint8Array, options?: ApplyChangesetOptions): boolean;
}

/** The class of `DatabaseSync`. */
export interface DatabaseConstructor {
  new (path: PathLike, options?: DatabaseSyncOptions): DatabaseSync;
  prototype: DatabaseSync;
}

/** The result of `run`. */
export interface StatementResultingChanges {
  changes: number | bigint;
  lastInsertRowid: number | bigint;
}

/** A column of a result. All but `name` are null for an expression. */
export interface StatementColumnMetadata {
  column: string | null;
  database: string | null;
  name: string;
  table: string | null;
  type: string | null;
}

/** A prepared statement. */
export interface StatementSync extends Disposable {
  readonly sourceSQL: string;
  /** With the values of the latest execution. */
  readonly expandedSQL: string;
  run(...values: SQLInputValue[]): StatementResultingChanges;
  run(named: Named, ...values: SQLInputValue[]): StatementResultingChanges;
  get(...values: SQLInputValue[]): Row | undefined;
  get(named: Named, ...values: SQLInputValue[]): Row | undefined;
  all(...values: SQLInputValue[]): Row[];
  all(named: Named, ...values: SQLInputValue[]): Row[];
  iterate(...values: SQLInputValue[]): NodeJS.Iterator<Row>;
  iterate(named: Named, ...values: SQLInputValue[]): NodeJS.Iterator<Row>;
  columns(): StatementColumnMetadata[];
  setAllowBareNamedParameters(isOn: boolean): void;
  setAllowUnknownNamedParameters(isOn: boolean): void;
  setReadBigInts(isOn: boolean): void;
  setReturnArrays(isOn: boolean): void;
  /** Reads a counter of `sqlite3_stmt_status`, such as `fullscanStep`. */
  stat(counter: string): number;
  resetStats(): void;
  close(): void;
}

/** Tags for template literals, which keep their statements prepared. */
export interface SQLTagStore {
  readonly size: number;
  readonly capacity: number;
  readonly db: DatabaseSync;
  run(parts: TemplateStringsArray, ...values: SQLInputValue[]): StatementResultingChanges;
  get(parts: TemplateStringsArray, ...values: SQLInputValue[]): Row | undefined;
  all(parts: TemplateStringsArray, ...values: SQLInputValue[]): Row[];
  iterate(parts: TemplateStringsArray, ...values: SQLInputValue[]): NodeJS.Iterator<Row>;
  clear(): void;
}

/** Records the changes of a connection. */
export interface Session extends Disposable {
  changeset(): Uint8Array<ArrayBuffer>;
  patchset(): Uint8Array<ArrayBuffer>;
  close(): void;
}

/** A class whose objects only a connection creates. */
export type Closed<Instance> = (abstract new () => Instance) & { prototype: Instance };

/** How far a backup is. */
export interface BackupProgressInfo {
  totalPages: number;
  remainingPages: number;
}

/** The options of `backup`. */
export interface BackupOptions {
  source?: string | undefined;
  target?: string | undefined;
  /** How many pages a step copies. Default 100. */
  rate?: number | undefined;
  progress?: ((progress: BackupProgressInfo) => void) | undefined;
}

/** Writes an ordinary file, and resolves to the number of its pages. */
export type Backup = (
  source: DatabaseSync,
  path: PathLike,
  options?: BackupOptions,
) => Promise<number>;
