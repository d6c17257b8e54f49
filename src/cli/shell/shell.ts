import { messageOf } from '../../base/pure/errors.ts';
import { visibleLines } from '../../base/pure/visible.ts';
import { stderr, stdout } from '../../base/system/stdio.ts';
import { connectTo } from '../connect.ts';
import { interruptible, standardInput } from '../interruptible.ts';
import type { ShellOptions } from '../options.ts';
import { Client } from './client.ts';
import { ABSENT, COMMANDS } from './commands/all.ts';
import { runDotCommand, type Shell } from './commands/command.ts';
import { countOf, runFile } from './commands/files.ts';
import { Output } from './output.ts';
import { Repl } from './repl.ts';
import { PLAIN } from './row-format.ts';
import { markOf } from './script-error.ts';
import { type Next, runScript } from './script-run.ts';
import { scriptText } from './script-text.ts';
import { Session } from './session.ts';
import { TypedLines } from './typed-lines.ts';

/** `quorlite shell`: resolves with the exit code. */
export async function shell(options: ShellOptions): Promise<number> {
  const { db, command, file, level, mode, formulas, timeout: timeoutMs } = options;
  await using client = new Client(await connectTo(options, db), db);
  const isTyped = command === null && file === null && process.stdin.isTTY;
  const session = new Session({
    connection: client,
    output: new Output((text) => stdout.write(text)),
    level,
    timeoutMs,
    format: { ...PLAIN, mode, formulas, isTerminal: stdout.isTerminal },
    stopsWrites: isTyped,
    describe: isTyped ? (count) => `${count} ${count === 1 ? 'row' : 'rows'} affected` : null,
    onError: sayError,
  });
  const parts: Shell = { session, client, commands: COMMANDS, absent: ABSENT, isOver: false };
  if (isTyped) await runTerminal(parts);
  else await interruptible((signal) => runAll(parts, { ...options, signal }));
  session.output.close();
  return 0;
}

async function runTerminal(shell: Shell): Promise<void> {
  const { session, client } = shell;
  stdout.write(
    `Connected to ${client.port.nodes.join(', ')}. End statements with ";". Type .help for help.\n`,
  );
  const prompt = (): string => {
    const place = client.database === 'main' ? 'quorlite' : `quorlite ${client.database}`;
    return `${place}${session.plan.begin === null ? '' : '*'}>`;
  };
  await new Repl({ shell, lines: new TypedLines(shell, false), prompt, onError: sayError }).run();
  stdout.write('\n');
}

/** Runs `--command` and `--file`, or standard input if neither is given. */
async function runAll(
  shell: Shell,
  { command, file, signal }: ShellOptions & { readonly signal: AbortSignal },
): Promise<void> {
  const { session } = shell;
  session.signal = signal;
  const onCommand = (line: string): Promise<Next> => runDotCommand(shell, line);
  const common = { isLast: file === null, onProgress: () => undefined, onCommand };
  if (command !== null) {
    const lineCount = command.trimEnd().split('\n').length;
    await runScript(session, {
      ...common,
      name: 'command',
      source: [command],
      onCommand: (line, lineNumber) => {
        const isLast = common.isLast && lineNumber === lineCount;
        return runDotCommand(shell, line, { isLast });
      },
    });
  }
  if (file !== null) {
    const progress = await runFile(shell, file, { isLast: true });
    progress.finish(countOf(session.statements));
  }
  if (command === null && file === null) {
    const source = scriptText(standardInput(signal));
    await runScript(session, { name: 'stdin', source, ...common });
  }
}

function sayError(error: unknown): void {
  const message = visibleLines(messageOf(error) + markOf(error));
  stderr.write([{ style: 'red', text: 'Error:' }, ` ${message}\n`]);
}
