import { CLUSTER_COMMANDS } from './cluster.ts';
import type { DotCommand, Shell } from './command.ts';
import { DISPLAY_COMMANDS } from './display.ts';
import { FILE_COMMANDS } from './files.ts';
import { SCHEMA_COMMANDS } from './schema.ts';

const quit: Omit<DotCommand, 'name'> = {
  usage: '',
  about: 'Exit the shell (or press Ctrl-D)',
  run: (shell) => {
    shell.isOver = true;
  },
};

/** All dot commands, sorted by name. */
export const COMMANDS: readonly DotCommand[] = [
  ...CLUSTER_COMMANDS,
  ...DISPLAY_COMMANDS,
  ...FILE_COMMANDS,
  ...SCHEMA_COMMANDS,
  {
    name: '.help',
    usage: '[WORD]',
    about: 'Show all commands, or those that mention WORD',
    run: help,
  },
  { name: '.quit', ...quit },
  { name: '.exit', ...quit },
].toSorted((a, b) => (a.name < b.name ? -1 : 1));

/** Unsupported commands of the SQLite and rqlite shells, each with advice for the user. */
export const ABSENT: Shell['absent'] = {
  '.forcewrites': 'it is not needed, because writes are detected automatically',
  '.open': 'run .databases to list the databases, and .use to switch to one',
  '.save': 'use .backup FILE',
  '.connect': 'to connect to another cluster, start a new shell; to switch databases, run .use',
  '.load': 'clients cannot load extensions',
  '.shell': 'run programs in another terminal',
  '.system': 'run programs in another terminal',
  '.fullschema': 'use .schema',
  '.explain': 'use .eqp on, or EXPLAIN QUERY PLAN before a statement',
  '.parameter': 'the shell has no parameters; write the values directly in the SQL',
};

function help({ session, commands }: Shell, [word = '']: readonly string[]): void {
  const shown = commands.filter(({ name, about }) => `${name} ${about}`.includes(word));
  const width = Math.max(...shown.map(({ name, usage }) => `${name} ${usage}`.length));
  const lines = shown.map(({ name, usage, about }) => {
    return `${`${name} ${usage}`.padEnd(width)}  ${about}\n`;
  });
  session.write(lines.join('') || `No command matches ${word}; .help shows all.\n`);
}
