/** How the subcommands of `quorlite volume` name a volume: as their first argument. */

import type { Argument } from '../arguments.ts';
import { optional, type OptionSpec } from '../options/table.ts';
import { choiceList, text } from '../options/value.ts';

/** The name, for a command that has no default. */
export const NAME: Argument = { name: '<name>', about: 'the volume' };

/** The option that an `optionalName` sets. */
export const volumeOption: OptionSpec<string | null> = optional(text('name'), {
  about: 'older form of the first argument',
});

/** Returns the name, for a command that has a default. The command needs `volumeOption`. */
export function optionalName(defaultText: string): Argument {
  return { name: '[name]', about: `the volume (default: ${defaultText})`, option: 'volume' };
}

/** The option that `optionalNames` set. */
export const volumesOption: OptionSpec<readonly string[] | null> = optional(choiceList('name'), {
  about: 'older form of the arguments',
});

/** Like `optionalName`, for a command that takes several volumes. It needs `volumesOption`. */
export function optionalNames(defaultText: string): Argument {
  return { name: '[name...]', about: `the volumes (default: ${defaultText})`, option: 'volume' };
}
