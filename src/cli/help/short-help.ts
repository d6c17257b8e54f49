import { type Command, Help, type Option } from 'commander';

/** The heading of the options that a short help shows. */
export const COMMON_GROUP = 'Common options:';

/** The texts that follow the options of a help. */
export interface HelpNotes {
  readonly always: string;
  /** What only `--help-all` adds. */
  readonly full: string;
}

/**
 * Limits `--help` of a command to the options of `COMMON_GROUP`, and adds `--help-all` for the
 * others. No option is marked as hidden, so completion and the man page still find all of them.
 */
export function shortenHelp(command: Command, notes: HelpNotes): void {
  const count = command.options.length;
  const hint = `\nTo see all ${count} options and their variables, use --help-all.`;
  let showsAll = false;
  command.option('--help-all', 'show the help with all options');
  command.on('option:help-all', () => {
    showsAll = true;
    command.help();
  });
  command.addHelpText('after', () => notes.always + (showsAll ? notes.full : hint));
  command.configureHelp({
    ...command.configureHelp(),
    formatHelp: (_command, helper) => {
      if (!showsAll) helper.visibleOptions = commonOptionsOf;
      return Help.prototype.formatHelp.call(helper, command, helper);
    },
  });
}

function commonOptionsOf({ options }: Command): Option[] {
  return options.filter(({ helpGroupHeading }) => helpGroupHeading === COMMON_GROUP);
}
