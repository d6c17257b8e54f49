/** Finds the completions of a command line in the table of commands. It asks no node. */

import type { Command, Option } from 'commander';

import { SPECS } from '../command.ts';
import { listPages } from './manual.ts';

/** What may stand at the cursor. The shell itself lists files, directories and programs. */
export type Completion =
  | { readonly kind: 'files' | 'directories' | 'programs' }
  | { readonly kind: 'words'; readonly words: readonly OfferedWord[] };

type OfferedWord = readonly [word: string, about: string];

/** What the words before the cursor have chosen. */
interface TypedLine {
  command: Command;
  operands: string[];
  /** The option whose value is the next word. */
  waiting: Option | null;
  /** The number of operands before the end of the options. Null while options may follow. */
  optionsEnd: number | null;
}

/** The placeholders of local paths. A plain `path` is within a volume or a URL. */
const DIRECTORY = /^(?:dir|directory|folder)\b/;
const FILE = /\b(?:file|socket)$|^path=/;

/** Completes the last of `words`, which are those after `quorlite`, up to the cursor. */
export function complete(program: Command, words: readonly string[]): Completion {
  const line = readLine(program, words.slice(0, -1));
  const { command, waiting, optionsEnd } = line;
  const typed = words.at(-1) ?? '';
  if (waiting !== null) return completeValue(command, waiting, typed);
  if (optionsEnd !== null || !typed.startsWith('-')) return completeOperand(line, typed);
  const joined = command.options.find(({ long }) => typed.startsWith(`${long}=`));
  if (joined !== undefined) return completeValue(command, joined, typed.replace(/^.*?=/, ''));
  const options = command.createHelp().visibleOptions(command);
  const flags = options.map((option): OfferedWord => [`--${option.name()}`, option.description]);
  return offer(flags, typed);
}

/** Formats an answer for the scripts: its kind, then a line for each word, a tab and its help. */
export function formatCompletion(completion: Completion): string {
  const words = completion.kind === 'words' ? completion.words : [];
  return [completion.kind, ...words.map((word) => word.join('\t')), ''].join('\n');
}

function readLine(program: Command, words: readonly string[]): TypedLine {
  const line: TypedLine = { command: program, operands: [], waiting: null, optionsEnd: null };
  for (const word of words) {
    if (line.waiting !== null) line.waiting = null;
    else if (line.optionsEnd !== null) line.operands.push(word);
    else if (word === '--') line.optionsEnd = line.operands.length;
    else if (/^-./.test(word)) line.waiting = optionWithValue(line.command, word);
    else readOperand(line, word);
  }
  return line;
}

function optionWithValue({ options }: Command, flag: string): Option | null {
  return options.find((one) => one.required && [one.long, one.short].includes(flag)) ?? null;
}

function readOperand(line: TypedLine, word: string): void {
  const chosen = line.operands.length === 0 ? subcommandOf(line.command, word) : undefined;
  if (chosen !== undefined) {
    line.command = chosen;
    return;
  }
  // The flags after a program's name are that program's.
  if (line.command.registeredArguments[0]?.name() === 'command') line.optionsEnd = 0;
  line.operands.push(word);
}

function completeValue(command: Command, option: Option, typed: string): Completion {
  const spec = SPECS.get(command);
  const row = spec && 'options' in spec ? spec.options[option.attributeName()] : undefined;
  if (row === undefined) return offer([], typed);
  return pathsFor(row.placeholder) ?? offer(bare(row.choices), typed);
}

function completeOperand({ command, operands, optionsEnd }: TypedLine, typed: string): Completion {
  const spec = SPECS.get(command);
  if (spec === undefined)
    return offer(subcommandsAt(command, operands.slice(operands[0] === 'help' ? 1 : 0)), typed);
  if (!('options' in spec)) return { kind: 'files' };
  const names = command.registeredArguments.map((argument) => argument.name());
  if (names[0] === 'topic' && command.parent !== null) {
    const pages = operands.length === 0 ? bare(listPages()) : [];
    return offer([...subcommandsAt(command.parent, operands), ...pages], typed);
  }
  const takesProgram = names.includes('command') || names.includes('machine');
  if (takesProgram && (optionsEnd !== null || names[0] === 'command'))
    return { kind: operands.length === (optionsEnd ?? 0) ? 'programs' : 'files' };
  // After an optional first argument, a lone word is the second.
  const first = spec.argument?.name.startsWith('[')
    ? (spec.second ?? spec.argument)
    : spec.argument;
  const argument = [first, spec.second][operands.length];
  if (!argument) return offer([], typed);
  return pathsFor(argument.name.slice(1, -1)) ?? offer(bare(argument.choices ?? []), typed);
}

function subcommandsAt(root: Command, [first, ...rest]: readonly string[]): OfferedWord[] {
  if (first === undefined) return root.commands.map((one) => [one.name(), one.summary()]);
  const chosen = subcommandOf(root, first);
  return chosen === undefined ? [] : subcommandsAt(chosen, rest);
}

function subcommandOf(parent: Command, name: string): Command | undefined {
  return parent.commands.find((one) => one.name() === name);
}

function pathsFor(placeholder: string): Completion | null {
  if (DIRECTORY.test(placeholder)) return { kind: 'directories' };
  return FILE.test(placeholder) ? { kind: 'files' } : null;
}

function bare(words: readonly string[]): OfferedWord[] {
  return words.map((word) => [word, '']);
}

function offer(words: readonly OfferedWord[], typed: string): Completion {
  return { kind: 'words', words: words.filter(([word]) => word.startsWith(typed)) };
}
