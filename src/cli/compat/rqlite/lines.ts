import { messageOf } from '../../../base/pure/errors.ts';
import { visibleLines } from '../../../base/pure/visible.ts';
import type { Span, StyledText } from '../../../base/system/stdio.ts';
import type { Shell } from '../../shell/commands/command.ts';
import { linesOf } from '../../shell/lines.ts';
import { ScriptError } from '../../shell/script-error.ts';
import { TypedLines } from '../../shell/typed-lines.ts';

/** Runs each line as a statement or a command. After an error, continues with the next line. */
export async function runLines(shell: Shell, source: AsyncIterable<string>): Promise<void> {
  const { session } = shell;
  const lines = new TypedLines(shell, true);
  for await (const line of linesOf(source)) {
    try {
      await lines.take(line.trim());
    } catch (error) {
      session.signal?.throwIfAborted();
      // An error does not end the current transaction, just as in SQLite's shell. Otherwise the
      // statements after the error would be committed without those before it.
      session.write(errorLine(error));
    }
    if (shell.isOver) break;
  }
}

/** Formats an error as rqlite's shell prints it. */
export function errorLine(error: unknown): StyledText {
  const word: Span = error instanceof ScriptError ? 'Error:' : { style: 'red', text: 'ERR!' };
  return [word, ` ${visibleLines(messageOf(error))}\n`];
}
