import path from 'node:path';

import { formatNumber, formatRate, formatTable } from '../../src/cli/bench/table.ts';
import { Child } from '../child.ts';
import type { Target } from '../load/connection.ts';
import type { Timing } from '../options.ts';
import { medianOf, ratioText } from '../statistics.ts';
import type { Applications } from '../systems/applications.ts';
import { Dqlite } from '../systems/dqlite.ts';
import { DqliteClient } from './dqlite-client.ts';
import { HranaClient } from './hrana-client.ts';
import {
  COUNTERS,
  type Protocol,
  SUM_COUNTERS,
  type TransactionJob,
  type TransactionReport,
  type TransactionResult,
  WORKERS_MAX,
} from './increment.ts';

const NODES = 3;
const PROCESS = new URL('./process.ts', import.meta.url);

/** The results of all rounds for one number of workers. */
export interface TransactionSamples {
  readonly workers: number;
  readonly rounds: Readonly<Record<Way, TransactionResult>>[];
}

/** How workers reach the leader: in-process, or over a network protocol. */
type Way = 'inside' | Protocol;

/** Compares interactive transactions (begin, read, write, commit) on quorlite and dqlite. */
export class TransactionComparison implements AsyncDisposable {
  readonly samples: readonly TransactionSamples[] = [
    { workers: 1, rounds: [] },
    { workers: WORKERS_MAX, rounds: [] },
  ];
  readonly #applications: Applications;
  readonly #dqlite = new Dqlite();
  readonly #load = new Child<TransactionJob, TransactionReport>('transactions', PROCESS);
  readonly #committed = { ours: 0, dqlite: 0 };
  #target: Target | null = null;

  constructor(applications: Applications) {
    this.#applications = applications;
  }

  /** Starts dqlite and warms up each system for `settleMs`. */
  async open(directory: string, settleMs: number, signal: AbortSignal): Promise<void> {
    this.#target = await this.#dqlite.start(NODES, path.join(directory, 'dqlite'), signal);
    const client = await DqliteClient.open(this.#target);
    for (const sql of COUNTERS) await client.ask([sql]);
    client.close();
    await this.#measureAll(WORKERS_MAX, settleMs);
  }

  /** Runs one round, which measures every system with each number of concurrent workers. */
  async measure({ measureMs }: Timing): Promise<void> {
    for (const { workers, rounds } of this.samples) {
      rounds.push(await this.#measureAll(workers, measureMs));
    }
  }

  /**
   * Checks that no update was lost. Each transaction increments a counter in the database, so the
   * counters must add up to the number of commits. Returns a message for each mismatch.
   */
  async compareCounters(): Promise<readonly string[]> {
    const sums = {
      ours: await sumOf(await HranaClient.open(this.#applications.http)),
      dqlite: await sumOf(await DqliteClient.open(this.#dqliteTarget)),
    };
    return (['ours', 'dqlite'] as const)
      .filter((system) => sums[system] !== this.#committed[system])
      .map(
        (system) =>
          `the counters in ${system === 'ours' ? 'quorlite' : system} add up to ${sums[system]}, ` +
          `but ${this.#committed[system]} increments were committed`,
      );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#load[Symbol.asyncDispose](), this.#dqlite[Symbol.asyncDispose]()]);
  }

  async #measureAll(workers: number, measureMs: number): Promise<Record<Way, TransactionResult>> {
    const { calls, elapsedMs } = await this.#applications.measure(
      'transaction',
      workers,
      measureMs,
    );
    const { http } = this.#applications;
    const result = {
      inside: { committed: calls, locked: 0, elapsedMs },
      hrana: await this.#ask({ protocol: 'hrana', target: http, workers, measureMs }),
      dqlite: await this.#ask({
        protocol: 'dqlite',
        target: this.#dqliteTarget,
        workers,
        measureMs,
      }),
    };
    this.#committed.ours += calls + result.hrana.committed;
    this.#committed.dqlite += result.dqlite.committed;
    return result;
  }

  async #ask(job: TransactionJob): Promise<TransactionResult> {
    const report = await this.#load.ask(job);
    if ('problem' in report) throw new Error(`Cannot measure ${job.protocol}: ${report.problem}`);
    return report;
  }

  get #dqliteTarget(): Target {
    if (this.#target === null) throw new Error('Cannot measure dqlite before it is started');
    return this.#target;
  }
}

/** Formats the transaction rates, and dqlite's "database is locked" errors per commit. */
export function formatTransactions(samples: readonly TransactionSamples[]): string {
  const head = ['row', 'library tx/s', 'over Hrana', 'dqlite', 'locked', 'ratio', 'Hrana'];
  const lines = samples.map(({ workers, rounds }) => {
    const rate = (way: Way): string =>
      formatRate(medianOf(rounds, (round) => perSecond(round[way])));
    const ratio = (way: Way): string =>
      ratioText(rounds.map((round) => perSecond(round[way]) / perSecond(round.dqlite)));
    const locked = medianOf(rounds, ({ dqlite }) => dqlite.locked / dqlite.committed);
    const rates = [rate('inside'), rate('hrana'), rate('dqlite'), formatNumber(locked, 2)];
    const name = `transaction/${workers}`;
    return [name, ...rates, ratio('inside'), ratio('hrana')];
  });
  return formatTable(head, lines);
}

function perSecond({ committed, elapsedMs }: TransactionResult): number {
  return (committed * 1e3) / elapsedMs;
}

async function sumOf(client: HranaClient | DqliteClient): Promise<number> {
  try {
    return await client.ask([SUM_COUNTERS]);
  } finally {
    client.close();
  }
}
