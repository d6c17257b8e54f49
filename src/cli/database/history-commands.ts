import type { Command } from 'commander';

import { parseDuration } from '../../base/pure/duration.ts';
import { addCommand } from '../command.ts';
import { jsonOption } from '../options.ts';
import { accessOptions } from '../options/access.ts';
import { option, optional, type OptionSpec } from '../options/table.ts';
import { count, flag, ValueError } from '../options/value.ts';
import type { HistoryOptions, PastOptions, RestoreOptions } from './options.ts';

/** The help text for `--at`. */
export const MOMENT_NOTES: string =
  'A moment is a log index, a time such as 2026-01-31T23:59:59Z, or an age such as "10m ago".\n';

const AGE_ADVICE = 'an age must be like "90s ago", "1h30m ago" or "2d ago"';

/** An age without "ago". The node's refusal would not mention ages, which only commands take. */
const BARE_DURATION = /^-?(?:\d+[dhms])+$/;

const COMMON = {
  argument: { name: '<name>', about: 'the database' },
  envPrefix: 'QUORLITE_DATABASE_',
} as const;

/** The option `--at`. It turns an age into a time, and leaves other texts to the node. */
export function atOption(about: string): OptionSpec<string | null> {
  const parse = (text: string): string => {
    const [, age] = /^\s*(\S+)\s+ago\s*$/.exec(text) ?? [];
    if (age === undefined && BARE_DURATION.test(text)) throw new ValueError(AGE_ADVICE);
    if (age === undefined) return text;
    const [, days = '0', rest = ''] = /^(?:(\d{1,4})d)?(.*)$/s.exec(age) ?? [];
    const ms = parseDuration(rest || '0') ?? -1;
    if (ms < 0) throw new ValueError(AGE_ADVICE);
    return new Date(Date.now() - ms - Number(days) * 86_400_000).toISOString();
  };
  return optional({ placeholder: 'moment', limit: '', parse }, { about });
}

/** Adds `fork`, `history` and `restore` to the command `database`. */
export function addHistoryCommands(database: Command, onExit: (code: number) => void): void {
  addCommand<PastOptions>(
    database,
    {
      ...COMMON,
      name: 'fork',
      summary: 'Create a new database as a copy of an existing one.',
      notes: MOMENT_NOTES,
      second: { name: '<to>', about: 'the name of the copy' },
      options: { at: atOption('copy the database as it was at this moment'), ...accessOptions },
      run: async (options, name, to) =>
        (await import('./history.ts')).fork(options, name ?? '', to ?? ''),
    },
    onExit,
  );
  addCommand<HistoryOptions>(
    database,
    {
      ...COMMON,
      name: 'history',
      summary: 'List the recent commits of a database, to find the moment before a mistake.',
      notes: MOMENT_NOTES,
      options: {
        at: atOption('leave out the commits after this moment'),
        limit: option(count({ min: 1, max: 10_000 }), { about: 'commits to list', default: '20' }),
        schema: option(flag(), { about: 'list only changes of the schema', default: 'false' }),
        json: jsonOption,
        ...accessOptions,
      },
      run: async (options, name) => (await import('./history.ts')).history(options, name ?? ''),
    },
    onExit,
  );
  addCommand<RestoreOptions>(
    database,
    {
      ...COMMON,
      name: 'restore',
      summary: 'Take a database back to an earlier moment, or bring back a dropped one.',
      notes: `${MOMENT_NOTES}The command prints how to undo the restore.\n`,
      options: {
        at: atOption('the moment; without it, a dropped database gets its last state'),
        force: option(flag(), { about: 'even if no node has room for the undo', default: 'false' }),
        ...accessOptions,
      },
      run: async (options, name) => (await import('./history.ts')).restore(options, name ?? ''),
    },
    onExit,
  );
}
