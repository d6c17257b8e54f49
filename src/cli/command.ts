import { Option, type Command } from 'commander';

import { type Argument, countArguments, declareArguments, readArguments } from './arguments.ts';
import { COMMON_GROUP, shortenHelp } from './help/short-help.ts';
import { runAsClient } from './machine/login.ts';
import { type AccessOptions, accessOptions } from './options/access.ts';
import { readConfigFile } from './options/file.ts';
import { lastValueOf } from './options/repeats.ts';
import {
  kebabCase,
  optionEntries,
  resolveOptions,
  SHARED_PREFIX,
  variableName,
  type OptionSpec,
  type OptionTable,
} from './options/table.ts';

/** As the first argument of a client command, this is another way to write `--url`. */
export const URL_ARGUMENT: Argument = { name: '[url]', about: 'the same as --url', option: 'url' };

/** The declaration of a command: its help texts, its options and the function that runs it. */
export interface CommandSpec<V> {
  readonly name: string;
  readonly summary: string;
  /** What follows the name in the help, if the list of arguments would mislead. */
  readonly usage?: string;
  /** Command lines without the word `quorlite`, printed before the options. */
  readonly examples?: readonly string[];
  /** The options that `--help` lists, in this order. `--help-all` then has the others. */
  readonly common?: readonly (keyof NoInfer<V> & string)[];
  /** Additional help text, printed after the options. */
  readonly notes: string;
  /** The first positional argument; null if the command takes none. */
  readonly argument: Argument | null;
  /** The second positional argument. After an optional first one, it takes a lone word. */
  readonly second?: Argument;
  /** The command line that follows the options. After other arguments, it needs `--`. */
  readonly rest?: Argument;
  readonly options: OptionTable<V>;
  /** Prefix of the command's environment variables, such as `QUORLITE_DEV_`. */
  readonly envPrefix: string;
  /** Runs the command, and resolves with the exit code. */
  readonly run: (
    ...given: [options: V, argument: string | null, second: string | null, rest: readonly string[]]
  ) => Promise<number>;
}

/** The declaration of each command that was added, for the reference, man page and completion. */
export const SPECS: WeakMap<Command, GoCommandSpec | Declared> = new WeakMap();

type Declared = Pick<
  CommandSpec<Record<string, unknown>>,
  'argument' | 'second' | 'notes' | 'options' | 'envPrefix'
>;

const ONLY_COMMAND = new WeakMap<Command, string>();

/**
 * Gives arguments and flags only to the command `name` of `program`, and to its subcommands.
 * Declaring the flags of all commands takes a tenth of a short command's time.
 */
export function declareOnly(program: Command, name: string): void {
  ONLY_COMMAND.set(program, name);
}

/** Adds a command that only groups subcommands. */
export function addGroup(program: Command, name: string, summary: string): Command {
  const group = program.command(name).summary(summary).description(summary);
  return group.helpCommand('help [command]', 'Show the help of a command.');
}

/** Adds a command to the program; `onExit` receives its exit code. */
export function addCommand<V>(
  program: Command,
  spec: CommandSpec<V>,
  onExit: (code: number) => void,
): void {
  const command = program.command(spec.name).summary(spec.summary).description(describe(spec));
  SPECS.set(command, spec);
  if (!isDeclared(command)) return;
  const expected = [spec.argument, spec.second ?? null].filter((argument) => argument !== null);
  declareArguments(command, expected);
  if (spec.rest)
    command.argument(spec.rest.name, spec.rest.about).passThroughOptions(expected.length === 0);
  if (spec.usage !== undefined) command.usage(spec.usage);
  const { common = [] } = spec;
  for (const name of common)
    command.addOption(toFlag(name, { ...spec.options[name], group: COMMON_GROUP }));
  for (const [name, option] of optionEntries(spec.options))
    if (!common.some((listed) => listed === name)) command.addOption(toFlag(name, option));
  const notes = spec.notes === '' ? '' : `\n${spec.notes}`;
  if (common.length > 0) shortenHelp(command, { always: notes, full: sourcesNote(spec) });
  else command.addHelpText('after', () => notes + sourcesNote(spec));
  command.allowExcessArguments(false);
  command.action(async () => {
    const count = countArguments(command, expected);
    const [argument, second] = readArguments(command, expected, command.args.slice(0, count));
    const given = optionsOf(spec, command.opts());
    const isClient = 'url' in spec.options && spec.options.url === accessOptions.url;
    const run = (options: V): Promise<number> =>
      spec.run(options, argument ?? null, second ?? null, command.args.slice(count));
    onExit(await (isClient ? runAsClient(given as V & AccessOptions, run) : run(given)));
  });
}

/** Returns the text with which a help begins. */
export function describe({
  summary,
  examples = [],
}: Pick<CommandSpec<never>, 'summary' | 'examples'>): string {
  if (examples.length === 0) return summary;
  return [summary, '', 'Examples:', ...examples.map((line) => `  quorlite ${line}`)].join('\n');
}

/** A command that takes Go-style flags (`-name value`) and parses them itself. */
export interface GoCommandSpec extends Pick<CommandSpec<never>, 'name' | 'summary' | 'notes'> {
  readonly usage: string;
  /** Help text for the arguments. */
  readonly about: string;
  readonly run: (all: readonly string[]) => Promise<number>;
}

/** Adds a command that takes Go-style flags; `onExit` receives its exit code. */
export function addGoCommand(
  program: Command,
  spec: GoCommandSpec,
  onExit: (code: number) => void,
): void {
  const command = program
    .command(spec.name)
    .summary(spec.summary)
    .description(spec.summary)
    .usage(spec.usage)
    .argument('[all...]', spec.about)
    .addHelpText('after', `\n${spec.notes}`)
    // After the first word, -h may be a value.
    .helpOption('--help', 'show this help')
    .allowUnknownOption()
    .passThroughOptions()
    .action(async (all: readonly string[]) => {
      if (all[0] === '-h') command.help();
      onExit(await spec.run(all));
    });
  SPECS.set(command, spec);
}

/** Returns a command's options, from the `given` flags, the environment and the config file. */
export function optionsOf<V>(
  spec: Pick<CommandSpec<V>, 'options' | 'envPrefix'>,
  given: Readonly<Record<string, string | true>>,
): V {
  const flags = Object.fromEntries(
    Object.entries(given).map(([name, value]) => [name, value === true ? 'true' : value]),
  );
  const sources = { flags, env: process.env, envPrefix: spec.envPrefix };
  const file = configPath(spec, flags);
  return resolveOptions(spec.options, {
    ...sources,
    file: file === null ? null : readConfigFile(file),
  });
}

function isDeclared(command: Command): boolean {
  if (command.parent === null) return true;
  const only = ONLY_COMMAND.get(command.parent);
  return only === undefined ? isDeclared(command.parent) : only === command.name();
}

/** Returns the path of the configuration file, from `--config` or the environment. */
function configPath<V>(
  spec: Pick<CommandSpec<V>, 'options' | 'envPrefix'>,
  flags: Readonly<Record<string, string | undefined>>,
): string | null {
  if (!('config' in spec.options)) return null;
  const variable = process.env[variableName(spec.envPrefix, 'config')] ?? '';
  return flags['config'] ?? (variable === '' ? null : variable);
}

function toFlag(name: string, spec: OptionSpec<unknown>): Option {
  const extra = [
    spec.defaultText === '' || spec.placeholder === '' ? '' : `default: ${spec.defaultText}`,
    spec.limit,
  ].filter((part) => part !== '');
  const about = extra.length === 0 ? spec.about : `${spec.about} (${extra.join('; ')})`;
  const value = spec.placeholder === '' ? '' : ` <${spec.placeholder}>`;
  const short = spec.short === '' ? '' : `-${spec.short}, `;
  const flag = new Option(`${short}--${kebabCase(name)}${value}`, about);
  if (spec.group !== 'Options:') flag.helpGroup(spec.group);
  if (value === '') return flag;
  return flag.argParser((value, previous: string | undefined) => {
    const isList = spec.placeholder.endsWith('…');
    if (isList && previous !== undefined) return `${previous},${value}`;
    return lastValueOf(`--${kebabCase(name)}`, previous, value);
  });
}

function sourcesNote<V>(spec: CommandSpec<V>): string {
  const name = Object.keys(spec.options).at(-1);
  if (name === undefined) return '';
  const file =
    'config' in spec.options ? `\nor in the --config file (${kebabCase(name)} = "…")` : '';
  const variable = variableName(spec.envPrefix, name);
  const common = optionEntries(spec.options)
    .filter(([, { shared }]) => shared !== undefined)
    .map(([option]) => variableName(SHARED_PREFIX, option));
  const order =
    common.length === 0
      ? 'Flags override environment variables, which override the configuration file.'
      : 'Flags override these variables, which override those of all client commands:\n' +
        common.join(' ');
  return `\nOptions can be set in the environment (e.g. ${variable})${file}.\n${order}\n`;
}
