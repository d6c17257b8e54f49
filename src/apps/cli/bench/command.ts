import type { Command } from 'commander';

import { addCommand, type Argument } from '../command.ts';
import { benchOptions } from './options.ts';

/** Adds `quorlite bench`. `argument` holds the help text for the command's URL argument. */
export function addBenchCommand(
  program: Command,
  argument: Argument,
  onExit: (code: number) => void,
): void {
  addCommand(
    program,
    {
      name: 'bench',
      summary: 'Measure the throughput and latency of a running cluster.',
      notes:
        'Creates a temporary database and drops it at the end, even after Ctrl-C. The load\n' +
        'slows other clients down. Needs the permissions "databases", "execute" and "query".\n',
      argument,
      options: benchOptions,
      envPrefix: 'QUORLITE_BENCH_',
      run: async (options, url) => (await import('./bench.ts')).bench(options, url),
    },
    onExit,
  );
}
