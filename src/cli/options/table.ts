/**
 * Each command declares its options in one table. Flags, `QUORLITE_*` variables, TOML keys,
 * `--help` and the value types are derived from it. The order of precedence is flag, environment
 * variable, shared variable, configuration file, default.
 */
import { QuorliteError, messageOf } from '../../base/pure/errors.ts';
import type { OwnFileUse } from '../../base/pure/own-file.ts';
import type { ConfigFile } from './file.ts';
import { ValueError, type ValueType } from './value.ts';

/** Prefix of the variables that all client commands read, such as `QUORLITE_URL`. */
export const SHARED_PREFIX = 'QUORLITE_';

/** The definition of one option. An `OptionTable` stores it under the option's camel-case name. */
export interface OptionSpec<V> {
  readonly about: string;
  /** The one-letter alias; empty if there is none. */
  readonly short: string;
  /** The heading under which `--help` lists the option. */
  readonly group: string;
  readonly placeholder: string;
  /** The words that completion offers. */
  readonly choices: readonly string[];
  readonly limit: string;
  readonly isSecret: boolean;
  /** The default as a user would write it; empty when there is none. */
  readonly defaultText: string;
  readonly parse: (text: string) => V;
  /** Returns the value to use when the option is not given. */
  readonly missing: () => V;
  /** Present if the option also has a shared variable. See `shared`. */
  readonly shared?: { readonly unless: readonly string[] };
  readonly ownFile?: OwnFileSpec<unknown> | undefined;
}

/** Declares that an option names a file which the node itself opens. See `ownFilesOf`. */
export interface OwnFileSpec<V> {
  /** What a message calls the file, such as `the key of tokens`. */
  readonly what: string;
  /** The default is `trusted`. */
  readonly use?: OwnFileUse;
  /** Returns the paths in a value. By default, the value is the path. */
  pathsIn?(value: V): readonly string[];
}

/** The option definitions of one command. `V` is the type of the parsed options. */
export type OptionTable<V> = { readonly [Name in keyof V]: OptionSpec<V[Name]> };

/** The sources of option values. */
export interface OptionSources {
  /** Command-line values, keyed by camel-case option name. */
  readonly flags: Readonly<Record<string, string | undefined>>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Prefix of the environment variables, such as `QUORLITE_` in `QUORLITE_HTTP_ADVERTISE`. */
  readonly envPrefix: string;
  readonly file: ConfigFile | null;
  /** Formats an option name for error messages. By default, `fooBar` becomes `--foo-bar`. */
  readonly flagName?: (name: string) => string;
}

/** How an option appears in `--help`. */
export interface OptionText {
  readonly about: string;
  readonly group?: string;
  readonly short?: string;
}

/** What a row of a table says beside its type. */
export interface OptionRow<V> extends OptionText {
  readonly ownFile?: OwnFileSpec<NoInfer<V>>;
}

/** Defines an option with a default, which is written as on the command line, such as `30s`. */
export function option<V>(
  type: ValueType<V>,
  settings: OptionRow<V> & { readonly default: string },
): OptionSpec<V> {
  return {
    about: settings.about,
    short: settings.short ?? '',
    group: settings.group ?? 'Options:',
    placeholder: type.placeholder,
    choices: type.choices ?? [],
    limit: type.limit,
    isSecret: type.isSecret ?? false,
    defaultText: settings.default,
    ownFile: settings.ownFile,
    parse: (text) => type.parse(text),
    missing: () => type.parse(settings.default),
  };
}

/** Returns a copy of `spec` with a different default. */
export function withDefault<V>(spec: OptionSpec<V>, defaultText: string): OptionSpec<V> {
  return { ...spec, defaultText, missing: () => spec.parse(defaultText) };
}

/**
 * Returns a copy of `spec` that falls back to its shared variable. That variable is ignored if the
 * command has its own value for one of the options in `unless`, with which it would conflict.
 */
export function shared<V>(spec: OptionSpec<V>, unless: readonly string[] = []): OptionSpec<V> {
  return { ...spec, shared: { unless } };
}

/** Defines an option without a default. Its value is null if the user does not set it. */
export function optional<V>(type: ValueType<V>, settings: OptionRow<V>): OptionSpec<V | null> {
  return {
    about: settings.about,
    short: settings.short ?? '',
    group: settings.group ?? 'Options:',
    placeholder: type.placeholder,
    choices: type.choices ?? [],
    limit: type.limit,
    isSecret: type.isSecret ?? false,
    defaultText: '',
    ownFile: settings.ownFile,
    parse: (text) => type.parse(text),
    missing: () => null,
  };
}

/**
 * Resolves and parses the value of every option in `table`.
 *
 * @throws {QuorliteError} `configuration` for an invalid value. The message names the flag,
 *   environment variable or configuration file line that the value came from.
 */
export function resolveOptions<V>(table: OptionTable<V>, sources: OptionSources): V {
  const specs = optionEntries(table);
  const keys = specs.map(([name]) => kebabCase(name)).filter((key) => key !== 'config');
  sources.file?.refuseUnknownKeys(keys);
  return Object.fromEntries(specs.map(([name, spec]) => [name, resolve(name, spec, sources)])) as V;
}

/** The options of a table, each with its name in camel case. */
export function optionEntries<V>(
  table: OptionTable<V>,
): readonly (readonly [name: string, spec: OptionSpec<unknown>])[] {
  return Object.entries<OptionSpec<unknown>>(table);
}

/** Converts an option name to its flag and TOML form: `httpAdvertise` to `http-advertise`. */
export function kebabCase(name: string): string {
  return name.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
}

/** Returns the environment variable of an option, such as `QUORLITE_HTTP_ADVERTISE`. */
export function variableName(prefix: string, name: string): string {
  return prefix + kebabCase(name).replaceAll('-', '_').toUpperCase();
}

function resolve(name: string, spec: OptionSpec<unknown>, sources: OptionSources): unknown {
  const flag = sources.flags[name];
  const shown = (text: string): string => (spec.isSecret ? '…' : text);
  const { flagName = (given: string) => `--${kebabCase(given)}` } = sources;
  if (flag !== undefined) return parse(spec, flag, `${flagName(name)} ${shown(flag)}`);
  for (const variable of variablesOf(name, spec, sources)) {
    const fromEnv = sources.env[variable] ?? '';
    // Treat an empty variable as unset, as is usual in Compose files and systemd units.
    if (fromEnv !== '') return parse(spec, fromEnv, `${variable}=${shown(fromEnv)}`);
  }
  const entry = sources.file?.get(kebabCase(name)) ?? null;
  if (entry !== null) return parse(spec, entry.text, `${entry.key} in ${entry.place}`);
  return spec.missing();
}

/** Returns the variables that may set an option, in order of precedence. */
function variablesOf(name: string, spec: OptionSpec<unknown>, sources: OptionSources): string[] {
  const { flags, env, envPrefix } = sources;
  const own = variableName(envPrefix, name);
  const isGiven = (other: string): boolean =>
    (flags[other] ?? env[variableName(envPrefix, other)] ?? '') !== '';
  if (spec.shared === undefined || spec.shared.unless.some(isGiven)) return [own];
  return [own, variableName(SHARED_PREFIX, name)];
}

function parse(spec: OptionSpec<unknown>, text: string, source: string): unknown {
  try {
    if (text === '') throw new ValueError('it is empty');
    return spec.parse(text);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new QuorliteError('configuration', `Cannot use ${source}: ${messageOf(error)}`, {
      cause: error,
    });
  }
}
