import { createReadStream } from 'node:fs';
import { Writable } from 'node:stream';

import { Progress } from '../../../base/system/progress.ts';
import type { BackupOptions } from '../../../sdk/api/backup.ts';
import { piecesOf } from '../../../sdk/api/databases.ts';
import { save } from '../../backup/save.ts';
import { loadFile, WARNS } from '../../load/file.ts';
import { importCommand } from '../import.ts';
import { runScript, type Script } from '../script-run.ts';
import { scriptText } from '../script-text.ts';
import { type DotCommand, runDotCommand, type Shell, joinArguments, refusal } from './command.ts';

/** Commands that read and write files. */
export const FILE_COMMANDS: readonly DotCommand[] = [
  {
    name: '.read',
    usage: 'FILE',
    about: 'Run the statements and commands of FILE',
    run: async (shell, args, { isLast }) => {
      await runFile(shell, joinArguments(args, '.read', 'a file'), { isLast });
    },
  },
  {
    name: '.import',
    usage: '[OPTION…] FILE TABLE',
    about: 'Import CSV or JSON Lines, with the options of quorlite import; --infer infers types',
    run: importCommand,
  },
  {
    name: '.backup',
    usage: 'FILE',
    about: 'Save the database as a SQLite file',
    run: async (shell, args) => {
      await saveTo(shell, {}, joinArguments(args, '.backup', 'a file'));
      shell.session.write('backup file written successfully\n');
    },
  },
  {
    name: '.dump',
    usage: '[TABLE…]',
    about: 'Print the database or tables as SQL. To write to a file, run .once FILE first',
    run: async (shell, tables) => {
      const { session } = shell;
      const target = new Writable({
        write: (bytes: Uint8Array, _encoding, done) => {
          try {
            session.write(bytes);
            done();
          } catch (error) {
            done(error as Error);
          }
        },
      });
      await saveTo(shell, { format: 'sql', tables }, target);
    },
  },
  {
    name: '.restore',
    usage: '[--convert-fts] FILE',
    about: 'Replace the database with a SQLite file, or execute an SQL dump',
    run: async ({ session, client }, args) => {
      await checkLoad({ session, client });
      const convertsFts = args[0] === '--convert-fts';
      const file = joinArguments(args.slice(Number(convertsFts)), '.restore', 'a file');
      await loadFile(client.port, file, convertsFts);
      session.write('Database restored successfully.\n');
    },
  },
  {
    name: '.boot',
    usage: 'FILE',
    about: 'Load a SQLite file into a cluster of one node',
    run: async ({ session, client }, args) => {
      await checkLoad({ session, client });
      await client.port.boot(piecesOf(joinArguments(args, '.boot', 'a file')), WARNS);
      session.write('Node booted successfully.\n');
    },
  },
];

/** Writes a backup of the current database to `target`. Ctrl-C leaves no partial file behind. */
export function saveTo(
  { session: { signal }, client }: Shell,
  options: BackupOptions,
  target: string | Writable,
): Promise<void> {
  return save(client.port, { ...options, ...(signal && { signal }) }, target);
}

/** Runs a script file and shows progress. */
export async function runFile(
  shell: Shell,
  file: string,
  { isLast }: Pick<Script, 'isLast'>,
): Promise<Progress> {
  const { session } = shell;
  const progress = await Progress.of(file);
  const source = createReadStream(file);
  session.output.progress = progress;
  try {
    await runScript(session, {
      name: file,
      source: scriptText(source),
      isLast,
      onCommand: (line) => runDotCommand(shell, line),
      onProgress: ({ statements }) => progress.update(source.bytesRead, countOf(statements)),
    });
    return progress;
  } finally {
    progress.clear();
    session.output.progress = null;
  }
}

/** Formats a statement count, such as `7 statements`. */
export function countOf(statements: number): string {
  return statements === 1 ? '1 statement' : `${statements} statements`;
}

/** A load commits at once, so it would pass the held statements, and outlast a ROLLBACK. */
async function checkLoad({
  session: { plan },
  client,
}: Pick<Shell, 'session' | 'client'>): Promise<void> {
  if (plan.begin !== null) throw refusal('Cannot load a file: end the transaction first');
  const error = await client.whyNoLoad();
  if (error !== null) throw refusal(error);
}
