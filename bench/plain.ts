import path from 'node:path';

import { type Durability, type PlainResult, PlainSqlite } from './systems/sqlite.ts';
import { isWrite, type Operation, rowsPerRequest, type Workload } from './workloads/workload.ts';

/**
 * The measurements of one operation run directly on SQLite, one per repetition of the benchmark.
 */
export interface PlainSamples {
  readonly name: string;
  readonly operation: Operation;
  readonly durability: Durability;
  readonly results: PlainResult[];
}

const DURABILITIES: readonly Durability[] = ['NORMAL', 'FULL'];

/** The baseline: runs each workload's operation directly on SQLite, without a server. */
export class PlainBaseline implements AsyncDisposable {
  readonly samples: readonly PlainSamples[];
  readonly #sqlite = new PlainSqlite();

  constructor(workloads: readonly Workload[]) {
    const operations = new Map(workloads.map(({ operation }) => [nameOf(operation), operation]));
    this.samples = [...operations].flatMap(([name, operation]) =>
      // The sync mode does not affect reads, so they are measured in only one mode.
      (isWrite(operation) ? DURABILITIES : DURABILITIES.slice(0, 1)).map((durability) => ({
        name: isWrite(operation) ? `${name}, ${durability}` : name,
        operation,
        durability,
        results: [],
      })),
    );
  }

  /** Creates the databases in `directory`. */
  async open(directory: string): Promise<void> {
    for (const durability of DURABILITIES) {
      const file = path.join(directory, `${durability.toLowerCase()}.db`);
      await this.#sqlite.open(file, durability);
    }
  }

  /** Measures every operation once. */
  async measure(measureMs: number): Promise<void> {
    for (const { operation, durability, results } of this.samples) {
      results.push(await this.#sqlite.measure(operation, durability, measureMs));
    }
  }

  /** Checks that each table has as many rows as were written. Returns a message per mismatch. */
  async compareRows(): Promise<readonly string[]> {
    const problems: string[] = [];
    for (const durability of DURABILITIES) {
      const found = await this.#sqlite.count(durability);
      const person = this.#written(durability, 'insert');
      const batch = this.#written(durability, 'transaction');
      if (found.person === person && found.batch === batch) continue;
      problems.push(
        `plain SQLite (${durability}) has ${found.person} and ${found.batch} rows in the ` +
          `tables "person" and "batch", but ${person} and ${batch} were written`,
      );
    }
    return problems;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#sqlite[Symbol.asyncDispose]();
  }

  #written(durability: Durability, kind: Operation['kind']): number {
    return this.samples
      .filter((each) => each.durability === durability && each.operation.kind === kind)
      .flatMap(({ operation, results }) =>
        results.map(({ calls }) => calls * rowsPerRequest(operation)),
      )
      .reduce((sum, rows) => sum + rows, 0);
  }
}

function nameOf(operation: Operation): string {
  switch (operation.kind) {
    case 'insert':
      return 'insert';
    case 'transaction':
      return `tx/${operation.rows}`;
    case 'point-read':
      return `read/${operation.form}`;
    case 'scan':
    case 'mixed':
      return operation.kind;
  }
}
