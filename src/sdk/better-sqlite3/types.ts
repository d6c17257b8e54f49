/** The interface of `better-sqlite3`, which is assignable to that of `@types/better-sqlite3`. */

/** What SQL passes to a callback. With `unknown`, `(a, b) => a + b` would not compile. */
// oxlint-disable-next-line typescript/no-explicit-any -- see above
type Untyped = any;

/** A function with any parameters. */
export type AnyFunction = (...parameters: Untyped[]) => unknown;

/** The options of the constructor. */
export interface Options {
  readonly?: boolean | undefined;
  fileMustExist?: boolean | undefined;
  /** How many milliseconds a statement waits for a lock. Default 5000. */
  timeout?: number | undefined;
  /** Gets the SQL of each statement before it runs. */
  verbose?: ((message?: unknown, ...more: unknown[]) => void) | undefined;
  /** Ignored, because there is no addon to locate. */
  nativeBinding?: string | undefined;
}

/** The result of `Statement.run`. */
export interface RunResult {
  changes: number;
  lastInsertRowid: number | bigint;
}

/** A column of a result. All but `name` are null for an expression. */
export interface ColumnDefinition {
  name: string;
  column: string | null;
  table: string | null;
  database: string | null;
  type: string | null;
}

/** A prepared statement whose parameters are the tuple `Values`. */
export interface PreparedStatement<Values extends unknown[], Row = unknown> {
  database: Database;
  source: string;
  toString(): string;
  /** Whether it returns rows. */
  reader: boolean;
  readonly: boolean;
  /** Whether one of its iterators is open. */
  busy: boolean;
  run(...values: Values): RunResult;
  get(...values: Values): Row | undefined;
  all(...values: Values): Row[];
  iterate(...values: Values): IterableIterator<Row>;
  /** Makes a row its first value. */
  pluck(isOn?: boolean): this;
  /** Makes a row an object with one object for each table. */
  expand(isOn?: boolean): this;
  /** Makes a row an array. */
  raw(isOn?: boolean): this;
  /** Sets the values of all executions. */
  bind(...values: Values): this;
  columns(): ColumnDefinition[];
  /** Makes integers bigints. */
  safeIntegers(isOn?: boolean): this;
}

/** The parameters of a statement: a tuple, or one value or object. */
// oxlint-disable-next-line typescript/no-empty-object-type -- any value but null and undefined
export type Bindings = unknown[] | {};

/** A prepared statement. */
export type Statement<Values extends Bindings = unknown[], Row = unknown> = Values extends unknown[]
  ? PreparedStatement<Values, Row>
  : PreparedStatement<[Values], Row>;

/** Unlike `Parameters`, it lets a connection be passed where the original's type is expected. */
type ValuesOf<Body extends AnyFunction> = Body extends (...values: infer Values) => unknown
  ? Values
  : never;

/** Calls `Body` in a transaction, or in a savepoint if one is open. */
export interface Transaction<Body extends AnyFunction = AnyFunction> {
  (...values: ValuesOf<Body>): ReturnType<Body>;
  default(...values: ValuesOf<Body>): ReturnType<Body>;
  deferred(...values: ValuesOf<Body>): ReturnType<Body>;
  immediate(...values: ValuesOf<Body>): ReturnType<Body>;
  exclusive(...values: ValuesOf<Body>): ReturnType<Body>;
}

/** The options of `Database.pragma`. */
export interface PragmaOptions {
  /** Returns only the first value. */
  simple?: boolean | undefined;
}

/** The options of a function or aggregate. */
export interface RegistrationOptions {
  varargs?: boolean | undefined;
  deterministic?: boolean | undefined;
  safeIntegers?: boolean | undefined;
  directOnly?: boolean | undefined;
}

/** An aggregate, which is also a window function if it has `inverse`. */
export interface AggregateOptions<Total = unknown> extends RegistrationOptions {
  start?: Total | (() => Total);
  step: (total: Total, next: Total extends (infer Item)[] ? Item : Total) => Total | void;
  inverse?: ((total: Total, dropped: Total) => Total) | undefined;
  result?: ((total: Total) => unknown) | undefined;
}

/** A virtual table. */
export interface VirtualTableOptions {
  rows: (...values: Untyped[]) => Generator;
  columns: string[];
  parameters?: string[] | undefined;
  safeIntegers?: boolean | undefined;
  directOnly?: boolean | undefined;
}

/** How far a backup is. */
export interface BackupMetadata {
  totalPages: number;
  remainingPages: number;
}

/** The options of `Database.backup`. */
export interface BackupOptions {
  attached?: string;
  /** May return how many pages the next step copies. */
  progress?: (progress: BackupMetadata) => number | void;
}

/** The options of `Database.serialize`. */
export interface SerializeOptions {
  attached?: string;
}

/** A connection. */
export interface Database {
  memory: boolean;
  readonly: boolean;
  name: string;
  open: boolean;
  inTransaction: boolean;
  prepare<Values extends Bindings = unknown[], Row = unknown>(sql: string): Statement<Values, Row>;
  transaction<Body extends AnyFunction>(body: Body): Transaction<Body>;
  exec(sql: string): this;
  pragma(source: string, options?: PragmaOptions): unknown;
  /** Returns the rows of `EXPLAIN source`. */
  explain(source: string): unknown[];
  function(name: string, call: AnyFunction): this;
  function(name: string, options: RegistrationOptions, call: AnyFunction): this;
  aggregate<Total>(name: string, options: AggregateOptions<Total>): this;
  table(name: string, table: VirtualTableOptions | ((...words: string[]) => object)): this;
  /** Always throws: SQLite in WebAssembly cannot load C code. */
  loadExtension(path: string, entryPoint?: string): this;
  close(): this;
  defaultSafeIntegers(isOn?: boolean): this;
  unsafeMode(isOn?: boolean): this;
  /** Writes an ordinary file. */
  backup(path: string, options?: BackupOptions): Promise<BackupMetadata>;
  serialize(options?: SerializeOptions): Buffer;
}

/** An error that SQLite has reported. */
export interface SqliteError extends Error {
  /** The name of the extended result code, such as `SQLITE_CONSTRAINT_UNIQUE`. */
  code: string;
}

/** The class of `SqliteError`. */
export interface SqliteErrorConstructor extends Omit<ErrorConstructor, 'prototype'> {
  new (message: string, code: string): SqliteError;
  prototype: SqliteError;
}

/** The class of `Database`. */
export interface DatabaseConstructor {
  /** A Buffer is the image of a database, which is opened in memory. */
  new (path?: string | Buffer, options?: Options): Database;
  (path?: string, options?: Options): Database;
  prototype: Database;
  SqliteError: SqliteErrorConstructor;
}
