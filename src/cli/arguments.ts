/**
 * The positional arguments of commands. If the first of two is optional, a single word is the
 * second: `volume cat logo.png` is short for `volume cat shop logo.png`. Only the number of words
 * decides, so a command line means the same in every cluster.
 */

import type { Command } from 'commander';

import { kebabCase } from './options/table.ts';

/** A positional argument: its name in the help, such as `[url]`, and its description. */
export interface Argument {
  readonly name: string;
  readonly about: string;
  /** The option that the argument sets, as its flag would. `[name...]` sets a list. */
  readonly option?: string;
  /** The words that completion offers. */
  readonly choices?: readonly string[];
}

/** Adds arguments to a command and its help. */
export function declareArguments(command: Command, expected: readonly Argument[]): void {
  if (!canSkipFirst(expected)) {
    for (const { name, about } of expected) command.argument(name, about);
    return;
  }
  // Commander fills arguments from the left, so `readArguments` checks for a missing one.
  for (const argument of expected) command.argument(`[${bareName(argument)}]`, argument.about);
  const [first, second] = expected;
  const usage = isOptional(second)
    ? `[${first.name} ${bareName(second)}]`
    : `${first.name} ${second.name}`;
  command.usage(`[options] ${usage}`);
}

/** Returns how many words are arguments. An optional one takes no word of a command after `--`. */
export function countArguments(command: Command, expected: readonly Argument[]): number {
  if (expected.some(isList)) return command.args.length;
  const hasCommand = command.registeredArguments.length > expected.length;
  // Only the parent still has the separator.
  const line = command.parent?.args ?? [];
  if (!hasCommand || !canSkipFirst(expected) || !line.includes('--')) return expected.length;
  const following = line.length - line.indexOf('--') - 1;
  return Math.min(expected.length, Math.max(0, command.args.length - following));
}

/**
 * Returns the word of each argument or null, and sets the options that arguments stand for.
 *
 * @throws {CommanderError} if an argument is missing, or disagrees with its flag
 */
export function readArguments(
  command: Command,
  expected: readonly Argument[],
  given: readonly string[],
): (string | null)[] {
  const isFirstSkipped = canSkipFirst(expected) && given.length === 1;
  const words = isFirstSkipped ? [null, ...given] : given;
  return expected.map((argument, at) => {
    const takesRest = isList(argument) && words.length > at;
    const word = takesRest ? words.slice(at).join(',') : (words[at] ?? null);
    if (word === null && !isOptional(argument))
      command.error(`missing required argument '${bareName(argument)}'`);
    if (word !== null && argument.option !== undefined) setOption(command, argument.option, word);
    return word;
  });
}

/** The error quotes neither value, because a URL can contain a password. */
function setOption(command: Command, option: string, word: string): void {
  const flag: unknown = command.getOptionValue(option);
  if (flag !== undefined && flag !== word)
    command.error(`the first argument and --${kebabCase(option)} disagree. Give only one of them`);
  command.setOptionValue(option, word);
}

function canSkipFirst(expected: readonly Argument[]): expected is readonly [Argument, Argument] {
  const [first, second] = expected;
  return first !== undefined && second !== undefined && isOptional(first);
}

function isOptional({ name }: Argument): boolean {
  return name.startsWith('[');
}

function isList({ name }: Argument): boolean {
  return name.endsWith('...]');
}

function bareName({ name }: Argument): string {
  return name.slice(1, -1);
}
