import { spawnSync } from 'node:child_process';

import { runAsOwner } from '../machine/as-owner.ts';
import { findMachine, SERVICE } from '../machine/installed.ts';
import { SHARED_PREFIX, variableName } from '../options/table.ts';

/** Any of these describes another node than the installed one. */
const OF_ANOTHER_NODE = ['config', 'data', 'id', 'http', 'peer', 'join', 'volume'];

/**
 * Repeats the command line `args` of `doctor node` for the installed node, as its user. Resolves
 * with the exit code, or with null if the command is not about such a node.
 */
export async function checkInstalledNode(args: readonly string[]): Promise<number | null> {
  const own = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  const isGiven = (name: string): boolean =>
    own.some((word) => word.split('=')[0] === `--${name}`) ||
    Boolean(process.env[variableName(SHARED_PREFIX, name)]);
  const machine = OF_ANOTHER_NODE.some(isGiven) ? null : findMachine();
  if (machine === null) return null;
  const shown = spawnSync('systemctl', ['show', '--value', '--property=MainPID', SERVICE]);
  const added = [
    '--config',
    machine.configFile,
    ...(Number(shown.stdout) > 0 ? ['--running'] : []),
  ];
  return await runAsOwner(machine, args.toSpliced(2, 0, ...added));
}
