import { fork } from 'node:child_process';

import {
  addCoverage,
  CHAIN_ONLY,
  type Counter,
  COUNTERS,
  noCoverage,
  RAFT_ONLY,
  SQLITE_ONLY,
} from './counters.ts';
import type { SimOptions } from './options.ts';
import type { Report } from './run.ts';

/** A worker's report of one run. It includes trace events only for a failure. */
export interface SoakResult {
  readonly report: Report;
}

/** The seeds assigned to a worker: `from`, `from + step`, and so on. Workers never overlap. */
export interface SoakAssignment {
  readonly from: number;
  readonly step: number;
  readonly options: SimOptions;
}

/** Runs simulations with different seeds in parallel processes, then prints speed and coverage. */
export function soak(options: SimOptions, onFailure: (report: Report) => void): void {
  const started = performance.now();
  const coverage = noCoverage();
  const sum = {
    seeds: 0,
    virtualMs: 0,
    events: 0,
    ok: 0,
    failures: 0,
    unavailable: 0,
    unknownKeys: 0,
    keys: 0,
  };
  let running = options.workers;
  for (let worker = 0; worker < options.workers; worker++) {
    const child = fork(new URL('./soak-worker.ts', import.meta.url));
    const assignment: SoakAssignment = {
      from: options.seed + worker,
      step: options.workers,
      options,
    };
    child.on('message', ({ report }: SoakResult) => {
      sum.seeds++;
      sum.virtualMs += report.ranMs;
      sum.events += report.events;
      sum.ok += report.operations.ok;
      if (report.unavailable) sum.unavailable++;
      sum.unknownKeys += report.keysUnknown;
      sum.keys += report.keys;
      addCoverage(coverage, report.coverage);
      if (report.failure === null) return;
      sum.failures++;
      console.error(`seed ${report.plan.seed}: ${report.failure.message}`);
      if (sum.failures === 1) onFailure(report);
    });
    child.on('exit', (code) => {
      if (code !== 0) process.exitCode = 1;
      if (--running > 0) return;
      const realMs = performance.now() - started;
      const speed = (sum.virtualMs / realMs).toFixed(0);
      console.log(
        `${sum.seeds} seeds, ${(sum.virtualMs / 3_600_000).toFixed(2)} virtual hours in ` +
          `${(realMs / 1000).toFixed(0)} s: ${speed} times real time, ` +
          `${sum.events} events, ${sum.ok} answered operations, ` +
          `${sum.keys} histories (${sum.unknownKeys} too long to check), ` +
          `${sum.unavailable} clusters left without a working majority, ` +
          `${sum.failures} failures`,
      );
      for (const name of COUNTERS) console.log(`  ${name.padEnd(22)} ${coverage[name]}`);
      const isPossible = (name: Counter): boolean =>
        (options.machine === 'sqlite' || !SQLITE_ONLY.has(name)) &&
        !(options.protocol === 'chain' ? RAFT_ONLY : CHAIN_ONLY).includes(name);
      const never = COUNTERS.filter((name) => coverage[name] === 0 && isPossible(name));
      if (never.length > 0) console.log(`coverage events that never occurred: ${never.join(' ')}`);
      if (options.nightly && never.length > 0) process.exitCode = 1;
    });
    child.send(assignment);
  }
}
