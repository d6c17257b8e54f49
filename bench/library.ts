import { formatNumber, formatRate, formatTable } from '../src/cli/bench/table.ts';
import type { Timing } from './options.ts';
import type { LoadProcess } from './rounds.ts';
import { medianOf, ratioText } from './statistics.ts';
import type { Applications } from './systems/applications.ts';
import type { LibraryResult } from './systems/library-process.ts';

/** Results of the same inserts on the leader, made in-process and over HTTP. */
export interface LibrarySamples {
  readonly callers: number;
  readonly rounds: { readonly inside: LibraryResult; readonly httpPerSecond: number }[];
}

/** Compares inserts made inside the leader's process with inserts over HTTP. */
export class LibraryComparison {
  readonly samples: readonly LibrarySamples[] = [
    { callers: 1, rounds: [] },
    { callers: 16, rounds: [] },
    { callers: 64, rounds: [] },
  ];
  readonly #applications: Applications;

  constructor(applications: Applications) {
    this.#applications = applications;
  }

  /** Runs one round: a warm-up and a measurement for each number of concurrent callers. */
  async measure(load: LoadProcess, { warmUpMs, measureMs }: Timing): Promise<void> {
    const { http: target } = this.#applications;
    for (const { callers, rounds } of this.samples) {
      await this.#applications.measure('insert', callers, warmUpMs);
      const inside = await this.#applications.measure('insert', callers, measureMs);
      const http = await load.ask({
        target,
        clients: callers,
        operation: { kind: 'insert' },
        warmUpMs,
        measureMs,
        pids: [],
      });
      if (http.kind === 'failed') throw new Error(`Cannot measure HTTP: ${http.message}`);
      const { answers, elapsedMs } = http.result;
      rounds.push({ inside, httpPerSecond: (answers * 1e3) / elapsedMs });
    }
  }
}

/** Formats the in-process and HTTP insert rates as a table. */
export function formatLibrary(samples: readonly LibrarySamples[]): string {
  const head = ['callers', 'inserts/s', 'CPU us', 'over HTTP', 'ratio'];
  const lines = samples.map(({ callers, rounds }) => [
    String(callers),
    formatRate(medianOf(rounds, ({ inside }) => perSecond(inside))),
    formatNumber(
      medianOf(rounds, ({ inside }) => inside.cpuMicroseconds),
      1,
    ),
    formatRate(medianOf(rounds, ({ httpPerSecond }) => httpPerSecond)),
    ratioText(rounds.map(({ inside, httpPerSecond }) => perSecond(inside) / httpPerSecond)),
  ]);
  return formatTable(head, lines);
}

function perSecond({ calls, elapsedMs }: LibraryResult): number {
  return (calls * 1e3) / elapsedMs;
}
