import { QuorliteError } from '../../../base/pure/errors.ts';
import { nearest } from '../../../base/pure/nearest.ts';
import type { Client } from '../client.ts';
import type { Next } from '../script-run.ts';
import type { Session } from '../session.ts';

/** The shell state available to dot commands. */
export interface Shell {
  readonly session: Session;
  readonly client: Client;
  readonly commands: readonly DotCommand[];
  /** Unsupported commands, each with advice on what to use instead. */
  readonly absent: Readonly<Record<string, string>>;
  /** Set when the user has asked to exit. */
  isOver: boolean;
}

/** One use of a dot command. */
export interface Invocation {
  /** The whole command, as it was typed. */
  readonly line: string;
  /** Whether the session ends after the command. */
  readonly isLast: boolean;
}

/** A shell command that begins with a dot, such as `.tables`. */
export interface DotCommand {
  /** The name, including the leading dot. */
  readonly name: string;
  /** The argument syntax that `.help` shows, such as `[FILE]`. */
  readonly usage: string;
  readonly about: string;
  /** Arguments offered by tab completion. */
  readonly words?: readonly string[];
  readonly run: (shell: Shell, args: readonly string[], use: Invocation) => Promise<void> | void;
}

/**
 * Runs a dot command. Its name may be shortened to any unique prefix.
 *
 * @throws {QuorliteError} when there is no such command, or it fails
 */
export async function runDotCommand(
  shell: Shell,
  line: string,
  { isLast }: Pick<Invocation, 'isLast'> = { isLast: false },
): Promise<Next> {
  const [word = '', ...args] = argumentsOf(line);
  await commandOf(shell, word.toLowerCase()).run(shell, args, { line, isLast });
  shell.session.output.next();
  return shell.isOver ? 'quit' : 'go on';
}

function commandOf({ commands, absent }: Shell, word: string): DotCommand {
  const exact = commands.find(({ name }) => name === word);
  if (exact !== undefined) return exact;
  const instead = absent[word];
  if (instead !== undefined) throw refusal(`Cannot run ${word}: ${instead}`);
  const meant = commands.filter(({ name }) => name.startsWith(word));
  const [first] = meant;
  if (first !== undefined && meant.length === 1 && word !== '.') return first;
  const names = (meant.length === 0 || word === '.' ? commands : meant).map(({ name }) => name);
  if (meant.length > 0 && word !== '.') {
    throw refusal(`Cannot run ${word}: it is ambiguous and matches ${names.join(', ')}`);
  }
  const close = nearest(word, names);
  const hint = close === null ? '.help lists all commands' : `did you mean ${close}?`;
  throw refusal(`Cannot run ${word}: there is no such command; ${hint}`);
}

/** Creates the error for invalid user input. */
export function refusal(message: string): QuorliteError {
  return new QuorliteError('invalid-request', message);
}

/** Splits a line into words, which may contain spaces if quoted. Ignores a trailing semicolon. */
export function argumentsOf(line: string): readonly string[] {
  const bareLine = line.trimEnd().replace(/;$/, '');
  const words = bareLine.matchAll(/"((?:[^"\\]|\\.)*)"|'([^']*)'|(\S+)/g);
  return Array.from(words, ([, double, single, bare]) => {
    return double?.replaceAll(/\\(.)/g, '$1') ?? single ?? bare ?? '';
  });
}

/** Joins the arguments into one, such as a file name with spaces. Throws if there are none. */
export function joinArguments(args: readonly string[], command: string, what: string): string {
  if (args.length === 0) throw refusal(`Cannot run ${command}: specify ${what}`);
  return args.join(' ');
}

/** Returns the entry of `words` that matches `word`, ignoring case. Throws if none matches. */
export function choose<T extends string>(
  command: string,
  word: string | undefined,
  words: readonly T[],
): T {
  const chosen = words.find((candidate) => candidate === word?.toLowerCase());
  if (chosen !== undefined) return chosen;
  throw refusal(`Cannot run ${command}: expected one of ${words.join(', ')}`);
}
