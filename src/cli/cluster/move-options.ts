import { type AccessOptions, accessOptions } from '../options/access.ts';
import { option, type OptionTable } from '../options/table.ts';
import { duration, flag } from '../options/value.ts';

/** Options of the commands that move databases. `wait` is in milliseconds. */
export interface MoveCommandOptions extends AccessOptions {
  readonly dryRun: boolean;
  readonly wait: number;
}

/** Option definitions for `cluster drain`, `cluster rebalance` and `database move`. */
export const moveOptions: OptionTable<MoveCommandOptions> = {
  dryRun: option(flag(), { about: 'only print what would move', default: 'false' }),
  wait: option(duration({ min: '0', max: '24h' }), {
    about: 'how long to wait for the moves',
    default: '24h',
  }),
  ...accessOptions,
};

/** Returns the help's notes on a command that moves databases. */
export function moveNotes(permission: string): string {
  return (
    'The moves go on if the command is stopped. It exits with status 1 if they cannot finish.\n' +
    `Needs the permission "${permission}", and "status" to wait.\n`
  );
}
