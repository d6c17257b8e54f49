import type { Command } from 'commander';

import { addCommand, addGroup, URL_ARGUMENT } from '../command.ts';
import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, type OptionTable } from '../options/table.ts';
import { flag } from '../options/value.ts';
import { runOptions } from '../run-command/options.ts';
import type { NodeCheckOptions } from './options.ts';
import { report, type ReportOptions } from './report.ts';

const EXIT = 'Exits with 1 if it finds an error. With --strict, warnings count as errors.\n';

const reportOptions: OptionTable<ReportOptions> = {
  json: option(flag(), { about: 'print the findings as JSON', default: 'false' }),
  strict: option(flag(), { about: 'also exit with 1 on warnings', default: 'false' }),
};

const running = option(flag(), {
  about: 'the node runs, so its ports are in use',
  default: 'false',
});

/** Adds `quorlite doctor`. */
export function addDoctorCommands(program: Command, onExit: (code: number) => void): void {
  const doctor = addGroup(program, 'doctor', 'Check a node or a cluster, and say what to fix.');
  addCommand<ReportOptions & NodeCheckOptions>(
    doctor,
    {
      name: 'node',
      summary: 'Check this machine and the options of a node before it starts.',
      notes:
        'On an installed machine, run it as root, without options.\n' +
        `Elsewhere, run it as the node's user, with the options of \`serve\` or \`run\`.\n${EXIT}`,
      argument: null,
      rest: { name: '[command...]', about: "the application's command, to check its program" },
      common: ['config', 'data', 'running', 'strict', 'json'],
      options: { ...reportOptions, running, ...runOptions },
      envPrefix: 'QUORLITE_',
      run: async (options, _first, _second, words) =>
        (await (await import('./installed.ts')).checkInstalledNode(program.args)) ??
        report(await (await import('./node.ts')).checkNode(options, words), options),
    },
    onExit,
  );
  addCommand<ReportOptions & AccessOptions>(
    doctor,
    {
      name: 'cluster',
      summary: 'Check every node of a running cluster.',
      notes: `Changes nothing. Needs the "status" permission.\n${EXIT}`,
      argument: URL_ARGUMENT,
      options: { ...reportOptions, ...accessOptions },
      envPrefix: 'QUORLITE_DOCTOR_',
      run: async (options) =>
        report(await (await import('./cluster.ts')).checkCluster(options), options),
    },
    onExit,
  );
}
