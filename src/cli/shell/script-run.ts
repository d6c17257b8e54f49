import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { linesOf } from './lines.ts';
import { ScriptError } from './script-error.ts';
import { ScriptReader } from './script.ts';
import type { Session } from './session.ts';

/** Whether a script or a shell continues after a command. */
export type Next = 'go on' | 'quit';

/** Receives progress updates from a running script. */
export type OnProgress = (done: {
  readonly characters: number;
  readonly statements: number;
}) => void;

/** A script to run. */
export interface Script {
  /** The name used in error messages, such as `chinook.sql` or `stdin`. */
  readonly name: string;
  readonly source: AsyncIterable<string> | Iterable<string>;
  /** Whether the session ends with the script. */
  readonly isLast: boolean;
  readonly onProgress: OnProgress;
  /** Runs a shell command, which is a line that begins with a dot, such as `.quit`. */
  readonly onCommand: (line: string, lineNumber: number) => Promise<Next>;
}

const QUIT = /^\.(?:quit|exit)\b/i;

/**
 * Runs a script up to its end, a `.quit`, or its first error.
 *
 * @throws {QuorliteError} with code `sql` if a statement fails. The message gives the script name
 *   and line number. Later statements are not applied.
 */
export async function runScript(session: Session, script: Script): Promise<void> {
  const { isLast } = script;
  const reader = new ScriptReader();
  // A script that is read inside a transaction becomes a part of it.
  const isInside = session.plan.begin !== null;
  let line = 0;
  let characters = 0;
  try {
    for await (const text of linesOf(script.source)) {
      line++;
      characters += text.length;
      // As in SQLite's shell, this starts a comment.
      if (text.startsWith('#') && reader.pending() === null) {
        reader.push('\n');
        continue;
      }
      if (text.startsWith('.') && reader.pending() === null) {
        await session.flush({ isLast: isLast && QUIT.test(text) });
        if ((await script.onCommand(text.trim(), line)) === 'quit') break;
        reader.push('\n');
        continue;
      }
      for (const statement of reader.push(text)) await session.add(statement);
      script.onProgress({ characters, statements: session.statements });
    }
    const last = reader.finish();
    if (last !== null) await session.add(last);
    await (isInside ? session.flush() : session.finish({ isLast }));
  } catch (error) {
    if (isInside) session.plan.failTransaction();
    else session.plan.abandon();
    session.plan.discardBatch();
    const at = error instanceof ScriptError ? error.line : Math.max(1, line);
    throw new QuorliteError('sql', `Cannot run ${script.name}:${at}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
