import { setTimeout as pause } from 'node:timers/promises';

import { type Audit, type FoundWrite, Ledger } from '../../src/cli/demo/ledger.ts';
import type { Quorlite } from '../../src/sdk/api/quorlite.ts';
import { inTurns } from '../tenant-cluster.ts';
import { DATABASES, nameOf } from './databases.ts';

const WRITERS = 5;
const PAUSE_MS = 100;

/** The table that the writers need. */
export const TABLE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, writer, sequence)';

/** A light load. One writer stays with the first database, and the others visit all in turn. */
export class Writers {
  readonly #root: Quorlite;
  readonly #ledger = new Ledger(WRITERS);
  readonly #latenciesMs: number[] = [];
  readonly #failures: string[] = [];
  #next = 0;

  constructor(root: Quorlite) {
    this.#root = root;
  }

  /** Writes until `signal` is aborted. */
  run(signal: AbortSignal): Promise<void> {
    return inTurns(WRITERS, WRITERS, async (writer) => {
      for (; !signal.aborted; await pause(PAUSE_MS)) await this.#write(writer);
    });
  }

  /** Describes the writes since the previous call. */
  take(): { readonly text: string; readonly failures: readonly string[] } {
    const sorted = this.#latenciesMs.splice(0).sort((a, b) => a - b);
    const failures = this.#failures.splice(0);
    const at = (share: number): string =>
      `${sorted[Math.ceil(share * sorted.length) - 1]?.toFixed(0)} ms`;
    const latency = `median ${at(0.5)}, p99 ${at(0.99)}, longest ${at(1)}`;
    const counts = `${sorted.length} writes, ${failures.length} failed`;
    return { text: [`${counts}, ${latency}`, ...new Set(failures)].join('\n    '), failures };
  }

  /** Compares all databases with what the writers were told. */
  async audit(): Promise<Audit> {
    const found: FoundWrite[] = [];
    const sql = 'SELECT writer, sequence, count(*) AS copies FROM t GROUP BY 1, 2';
    await inTurns(DATABASES, 4, async (at) => {
      found.push(...(await this.#root.database(nameOf(at)).query<FoundWrite>(sql)));
    });
    return this.#ledger.audit(found);
  }

  async #write(writer: number): Promise<void> {
    const write = this.#ledger.begin(writer);
    const db = this.#root.database(nameOf(writer === 0 ? 0 : this.#next++));
    const startedMs = performance.now();
    try {
      await db.execute('INSERT INTO t (writer, sequence) VALUES (?, ?)', [writer, write.sequence]);
      this.#ledger.settle(write, 'acknowledged');
    } catch (error) {
      this.#ledger.settle(write, 'unknown');
      this.#failures.push(String(error));
    }
    this.#latenciesMs.push(performance.now() - startedMs);
  }
}
