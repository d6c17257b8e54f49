import type { Command } from 'commander';

import { addCommand, URL_ARGUMENT } from '../command.ts';
import { benchOptions } from './options.ts';

/** Adds `quorlite bench`. */
export function addBenchCommand(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'bench',
      summary: 'Measure the throughput and latency of a running cluster.',
      notes:
        'Creates a temporary database and drops it at the end, even after Ctrl-C. The load\n' +
        'slows other clients down. Needs the permissions "databases", "execute" and "query".\n',
      argument: URL_ARGUMENT,
      options: benchOptions,
      envPrefix: 'QUORLITE_BENCH_',
      run: async (options) => (await import('./bench.ts')).bench(options),
    },
    onExit,
  );
}
