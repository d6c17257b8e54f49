import type { Command } from 'commander';

import { VERSION } from '../../../base/pure/version.ts';
import { addCommand } from '../command.ts';

/** Adds `help` and `version`. */
export function addHelpCommands(program: Command, onExit: (code: number) => void): void {
  const common = { argument: null, options: {}, envPrefix: 'QUORLITE_', notes: '' };
  addCommand(
    program,
    {
      ...common,
      name: 'help',
      summary: 'Show the help of a command, or a page of the manual.',
      examples: ['help volume restore', 'help volumes.md', 'help README.md  # lists all pages'],
      rest: { name: '[topic...]', about: "a command, or a page's file name" },
      run: (_options, _first, _second, words) => showHelp(program, words),
    },
    onExit,
  );
  addCommand(
    program,
    {
      ...common,
      name: 'version',
      summary: 'Print the version.',
      run: async () => {
        process.stdout.write(`${VERSION}\n`);
        return 0;
      },
    },
    onExit,
  );
}

async function showHelp(program: Command, words: readonly string[]): Promise<number> {
  const command = words.reduce<Command | undefined>(
    (parent, word) => parent?.commands.find((one) => one.name() === word),
    program,
  );
  if (command !== undefined) {
    command.outputHelp();
    return 0;
  }
  const topic = words.join(' ');
  const page = (await import('./manual.ts')).readPage(topic);
  if (page === null) program.error(`there is no command or page ${JSON.stringify(topic)}`);
  process.stdout.write(page);
  return 0;
}
