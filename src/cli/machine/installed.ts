/** The node that a script of `quorlite init` has installed on this machine. */

import fs from 'node:fs';
import path from 'node:path';

import { QuorliteError } from '../../base/pure/errors.ts';
import { packageFile } from '../../base/system/package-files.ts';
import { readConfigFile } from '../options/file.ts';
import {
  kebabCase,
  option,
  type OptionSpec,
  SHARED_PREFIX,
  variableName,
} from '../options/table.ts';
import { filePath } from '../options/value.ts';
import { parseUnitVariables } from './unit-variables.ts';

/** Where a machine has its configuration. */
export const CONFIG_DIRECTORY = '/etc/quorlite';

/** The directory that systemd keeps for the node. */
export const STATE_DIRECTORY = '/var/lib/quorlite';

/** Where `init` puts the node's data. */
export const DATA_DIRECTORY: string = `${STATE_DIRECTORY}/data`;

/** The name of the node's systemd unit. */
export const SERVICE = 'quorlite';

/** The file beside the configuration that names the node and its cluster. All can read it. */
const MARK = 'machine';

const USUAL_DATA = './quorlite-data';

/** An installed node. Paths are absolute. */
export interface InstalledMachine {
  readonly directory: string;
  readonly configFile: string;
  readonly data: string;
  /** Whether the node is a pod of the Helm chart or of the manifest. A pod has no systemd. */
  readonly isPod: boolean;
  /** The node's user. */
  readonly owner: { readonly uid: number; readonly gid: number };
  /** What the unit reads from `/etc/default/quorlite`. Empty if this user cannot read that. */
  readonly variables: NodeJS.ProcessEnv;
  /** Returns the text of the node's option with that name in camel case. Null if it is unset. */
  readonly setting: (name: string) => string | null;
}

/** The option `--data` of a command that works with a node of this machine. */
export const nodeDataOption: OptionSpec<string> = {
  ...option(filePath('directory'), {
    about: "the node's data directory; an installed machine needs none",
    default: USUAL_DATA,
  }),
  missing: usualData,
};

/**
 * Returns the installed node. Null if there is none, or if this user cannot read its configuration.
 *
 * @throws {QuorliteError} `configuration` if that is malformed
 */
export function findMachine(): InstalledMachine | null {
  const directory = installedDirectory();
  if (directory === null) return null;
  const configFile = path.join(directory, 'quorlite.toml');
  if (!mayRead(configFile)) return null;
  const file = readConfigFile(configFile);
  const defaults = path.join(directory, '../default', SERVICE);
  const variables = mayRead(defaults) ? parseUnitVariables(fs.readFileSync(defaults, 'utf8')) : {};
  const setting = (name: string): string | null =>
    variables[variableName(SHARED_PREFIX, name)] || (file.get(kebabCase(name))?.text ?? null);
  const data = setting('data');
  if (data === null || !path.isAbsolute(data))
    throw new QuorliteError(
      'configuration',
      `Cannot use ${configFile}: set data to an absolute path`,
    );
  // systemd gives its directory to the unit's user at each start.
  const owned = directory === CONFIG_DIRECTORY ? STATE_DIRECTORY : data;
  const { uid, gid } = fs.statSync(fs.existsSync(owned) ? owned : configFile);
  return {
    directory,
    configFile,
    data: path.resolve(data),
    isPod: setting('csi') === 'true',
    owner: { uid, gid },
    variables,
    setting,
  };
}

/** Returns the installed node if `data` is its data directory. */
export function machineAt(data: string): InstalledMachine | null {
  const machine = findMachine();
  return machine?.data === path.resolve(data) ? machine : null;
}

/** Whether `init` has installed that configuration file. */
export function isInstalledConfig(file: string): boolean {
  return fs.existsSync(path.join(path.dirname(file), MARK));
}

/**
 * Returns the installed node's directory, for any user. A checkout finds only the one in
 * QUORLITE_MACHINE, so that no test or benchmark reaches a real node.
 */
export function installedDirectory(): string | null {
  const given = process.env['QUORLITE_MACHINE'] ?? '';
  if (given === 'none') return null;
  const directory = path.resolve(given || CONFIG_DIRECTORY);
  const isMarked = fs.existsSync(path.join(directory, MARK));
  if (given === '') return isMarked && !fs.existsSync(packageFile('src')) ? directory : null;
  if (isMarked) return directory;
  throw new QuorliteError(
    'configuration',
    `Cannot use QUORLITE_MACHINE=${given}: give a directory such as ${CONFIG_DIRECTORY}, or none`,
  );
}

/** Whether this user can read the file. */
export function mayRead(file: string): boolean {
  try {
    fs.accessSync(file, fs.constants.R_OK);
    return true;
  } catch {
    return false;
  }
}

/** The application's user cannot read the configuration, but `exec` needs only the path. */
function usualData(): string {
  const usual = path.resolve(USUAL_DATA);
  if (installedDirectory() === null) return usual;
  if (!fs.existsSync(usual)) return findMachine()?.data ?? DATA_DIRECTORY;
  // Jobs start in the application's folders, and a socket in the directory decides what they run.
  if (fs.lstatSync(usual).uid === process.getuid?.()) return usual;
  throw new QuorliteError(
    'configuration',
    `Cannot choose between the installed node and ${usual}, which belongs to another user. ` +
      'Give --data',
  );
}
