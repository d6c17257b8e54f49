/** What the rows of bench/volume/main.ts have in common. */

/** The loopback ports of a server. Only on a volume is `proxy` another port. */
export interface ServerPorts {
  readonly direct: number;
  readonly proxy: number;
}

/** Where a kind of work runs. Its servers last until `stack` is disposed. */
export interface WorkPlace {
  readonly stack: AsyncDisposableStack;
  readonly folder: string;
  readonly ports: ServerPorts;
  /** The number of files in a tree. */
  readonly files: number;
}

/** How many operations have succeeded, and in what time. */
export interface WorkDone {
  readonly count: number;
  readonly ms: number;
  /** How many have failed with "database is locked". Any other failure ends the benchmark. */
  readonly locked?: number;
}

/** A row in one place. */
export interface WorkRow {
  /** Runs before each round, and is not measured. */
  readonly before?: () => Promise<unknown>;
  /** Works for `ms`, unless the row has a fixed size. */
  readonly run: (ms: number) => Promise<WorkDone>;
  /** Runs after each round, and rejects if the result is wrong. */
  readonly check?: () => Promise<unknown>;
}

/** Rows that share a server or their files. */
export interface WorkKind<Row extends string = string> {
  readonly rows: readonly Row[];
  readonly prepare: (place: WorkPlace) => Promise<Record<Row, WorkRow>>;
}
