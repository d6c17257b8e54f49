import type { Command } from 'commander';

import { addCommand } from '../command.ts';
import { machineAt, nodeDataOption } from '../machine/installed.ts';
import { option, type OptionTable, shared } from '../options/table.ts';
import { duration, flag } from '../options/value.ts';
import type { ExecOptions } from './options.ts';

const execOptions: OptionTable<ExecOptions> = {
  data: shared(nodeDataOption),
  ifActive: option(flag(), { about: 'on a standby, do nothing and succeed', default: 'false' }),
  ifRunning: option(flag(), {
    about: 'the same, and also while the application is stopped; for cron',
    default: 'false',
  }),
  wait: option(duration({ min: '0', max: '1h' }), {
    about: 'how long to wait while no node runs the application',
    default: '30s',
  }),
};

/** Adds `quorlite exec`. */
export function addExecCommand(program: Command, onExit: (code: number) => void): void {
  addCommand(
    program,
    {
      name: 'exec',
      summary: "Run a migration, a shell or a job on the application's live data.",
      examples: ['exec -- python manage.py migrate'],
      notes:
        "It works on the active machine, for root and for the application's user. The exit\n" +
        "status is the command's, or 75 if the application has moved or restarted meanwhile.\n",
      argument: null,
      rest: { name: '<command...>', about: 'the program and its arguments' },
      options: execOptions,
      envPrefix: 'QUORLITE_EXEC_',
      run: async (options, _first, _second, words) => {
        const { isRootFor, runAsOwner } = await import('../machine/as-owner.ts');
        const machine = machineAt(options.data);
        if (machine !== null && isRootFor(machine)) return await runAsOwner(machine, program.args);
        return await (await import('./exec.ts')).exec(options, words);
      },
    },
    onExit,
  );
}
