import { type Dialect, Link } from '../driver/link.ts';
import { flag, integer, option, optionsOf } from './arguments.ts';
import { errorOf } from './errors.ts';
import { limitsIn } from './limits.ts';
import { prepareWithSharedMemory, sharedMemoryOf } from './shared-memory.ts';
import { type Modes, modesOf, State } from './state.ts';

/** The arguments of the constructor, which apply to each `open`. */
export interface Settings {
  readonly path: string;
  readonly opensAtOnce: boolean;
  readonly readOnly: boolean;
  readonly checksForeignKeys: boolean;
  readonly takesDoubleQuotes: boolean;
  readonly allowsExtensions: boolean;
  readonly timeoutMs: number;
  readonly modes: Modes;
  readonly isDefensive: boolean;
  readonly limits: ReadonlyMap<number, number>;
}

const DIALECT: Dialect = {
  errorOf,
  cacheSize: -2000,
  prepare: prepareWithSharedMemory,
};

const MODES: Modes = {
  readBigInts: false,
  returnArrays: false,
  allowBareNamedParameters: true,
  allowUnknownNamedParameters: false,
};

/** Checks the options of the constructor. */
export function settingsOf(path: string, given: unknown): Settings {
  const options = optionsOf(given);
  return {
    path,
    opensAtOnce: option(options, 'open', flag) ?? true,
    readOnly: option(options, 'readOnly', flag) ?? false,
    checksForeignKeys: option(options, 'enableForeignKeyConstraints', flag) ?? true,
    takesDoubleQuotes: option(options, 'enableDoubleQuotedStringLiterals', flag) ?? false,
    allowsExtensions: option(options, 'allowExtension', flag) ?? false,
    timeoutMs: Math.max(0, option(options, 'timeout', integer) ?? 0),
    modes: modesOf(options, MODES),
    isDefensive: option(options, 'defensive', flag) ?? true,
    limits: limitsIn(options),
  };
}

/** Opens the database. */
export function open(settings: Settings): State {
  const { path, readOnly, timeoutMs } = settings;
  const shared = sharedMemoryOf(path);
  const link = new Link(
    shared ?? path,
    { readOnly, mustExist: false, takesUri: true, timeoutMs },
    DIALECT,
  );
  const { connection } = link;
  if (shared !== null) connection.useDefaultVfs();
  connection.configure('foreignKeys', settings.checksForeignKeys);
  connection.configure('doubleQuotedInQueries', settings.takesDoubleQuotes);
  connection.configure('doubleQuotedInSchema', settings.takesDoubleQuotes);
  connection.configure('defensive', settings.isDefensive);
  for (const [code, value] of settings.limits) connection.setLimit(code, value);
  return new State(link, settings.modes);
}
