/** Looks whether the application could start on this machine, and which version it is. */

import fs from 'node:fs/promises';
import path from 'node:path';

import { isVersion, VERSION_FORM } from '../../base/pure/app-versions.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { isSystemError, nullIf } from '../../base/system/failures.ts';
import { becoming } from '../../process/account.ts';
import { pinPath } from '../../process/pinned-path.ts';
import { relativeIn } from '../../volume/mount/folder-guard.ts';
import { failureOf, isMounted } from '../../volume/mount/mounts.ts';
import type { GivenVolume } from '../../volume/mount/volume-options.ts';
import type { Profile } from './profile/profile.ts';

/** A command, and the volumes that it runs on. */
export interface InstalledCommand {
  readonly words: readonly string[];
  readonly volumes: readonly Pick<GivenVolume, 'path' | 'given'>[];
  /** Its PATH counts instead of this process's. */
  readonly profile?: Profile | null;
}

/** With one of these programs, a first argument like `SCRIPT` is a file that must exist. */
const INTERPRETER = /^(node|python[\d.]*|ruby|php|perl|sh)$/;
const SCRIPT = /^[^-].*\.([cm]?[jt]s|py|rb|php|pl|sh)$/;

/** Enough for any `package.json`. The file is read every few seconds. */
const VERSION_FILE_BYTES_MAX = 1024 * 1024;

/** @throws {QuorliteError} `configuration`, with what the command lacks */
export async function checkInstalled(command: InstalledCommand): Promise<void> {
  const lack = (await lackOfFolders(command)) ?? (await lackOfProgram(command, isAccessible));
  if (lack !== null)
    throw new QuorliteError('configuration', `Cannot start ${command.words[0]}: ${lack}`);
}

/** Like `checkInstalled`, with the rights of the user of `--run-as`. That takes some processes. */
export async function checkPermitted(command: InstalledCommand): Promise<void> {
  const account = command.profile?.account ?? null;
  if (account === null) return;
  const mayUse = async (file: string, mode: number): Promise<boolean> => {
    const test = ['test', mode === fs.constants.X_OK ? '-x' : '-r', path.resolve(file)];
    return (
      (await isAccessible(file, mode)) &&
      (await failureOf([...becoming(account), ...test])) === null
    );
  };
  let lack = await lackOfProgram(command, mayUse);
  for (const parent of command.volumes.map((volume) => path.dirname(volume.path)))
    if (!(await mayUse(parent, fs.constants.X_OK))) lack ??= `that user cannot enter ${parent}`;
  if (lack === null) return;
  const text = `Cannot start ${command.words[0]} as the user ${account.uid}: ${lack}`;
  throw new QuorliteError('configuration', text);
}

/**
 * Returns the first line of a file, or the `version` of one in JSON.
 *
 * @throws {QuorliteError} `configuration` if that is no version
 */
export async function readVersion(file: string): Promise<string> {
  try {
    using pinned = pinPath(file);
    const stats = await fs.stat(pinned.path);
    if (!stats.isFile() || stats.size > VERSION_FILE_BYTES_MAX)
      throw new Error('expected a file of at most 1 MiB');
    const text = textIn(await fs.readFile(pinned.path)).trim();
    const version = text.startsWith('{') ? versionInJson(text) : text.split('\n', 1)[0]?.trim();
    if (typeof version === 'string' && isVersion(version)) return version;
    if (text.includes('\0')) throw new Error('it has zero bytes, as UTF-16 has. Save it in UTF-8');
    throw new Error(`expected ${VERSION_FORM}, as its first line or as "version" in JSON`);
  } catch (cause) {
    const text = `Cannot read the application's version from ${file}: ${messageOf(cause)}`;
    throw new QuorliteError('configuration', text, { cause });
  }
}

/** Windows PowerShell writes UTF-16, with a byte order mark. */
function textIn(bytes: Buffer): string {
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  return new TextDecoder(encoding ?? 'utf8').decode(bytes);
}

/** The parser's error is not passed on, because it quotes the file, which may have secrets. */
function versionInJson(text: string): unknown {
  try {
    return (JSON.parse(text) as { version?: unknown }).version;
  } catch {
    return null;
  }
}

async function lackOfFolders({ words, volumes }: InstalledCommand): Promise<string | null> {
  // A mounted volume is not touched: a call to it waits while there is no majority.
  const isCovered = volumes.some((one) => one.path === process.cwd());
  // Under the drivers, a command with an absolute path can start without a working directory.
  const isNeeded = volumes.length > 0 || !words.some((word) => path.isAbsolute(word));
  if (isNeeded && !isCovered && !(await isSameFile('.', process.cwd())))
    return `the working directory ${process.cwd()} was removed or replaced. Restart the node`;
  for (const { path: folder } of volumes)
    if (!isMounted(folder) && !(await isAccessible(`${folder}/`, fs.constants.F_OK)))
      return `the folder ${folder} of its volume is missing. Create it`;
  if (volumes.length > 0 && !(await isAccessible('/dev/fuse', fs.constants.W_OK)))
    return 'no volume can be mounted, because /dev/fuse is missing or not writable';
  return null;
}

async function lackOfProgram(
  { words, volumes, profile }: InstalledCommand,
  mayUse: typeof isAccessible,
): Promise<string | null> {
  const [program = '', script = ''] = words;
  // What lies in a volume appears only with its mount, and so may the target of a link.
  const mayExist = async (file: string, mode: number): Promise<boolean> => {
    const isInVolume = (one: string): boolean =>
      volumes.some((volume) => relativeIn(volume, one) !== null);
    if (isInVolume(path.resolve(file)) || (await mayUse(file, mode))) return true;
    return volumes.length > 0 && (await linkTargetsOf(path.resolve(file))).some(isInVolume);
  };
  const { PATH = '/usr/bin:/bin' } = profile?.variables ?? process.env;
  const folders = PATH.split(path.delimiter);
  const files = program.includes('/') ? [program] : folders.map((one) => path.join(one, program));
  const found = await Promise.all(files.map((file) => mayExist(file, fs.constants.X_OK)));
  if (!found.includes(true)) return 'there is no such program, or it is not executable';
  const hasScript = INTERPRETER.test(path.basename(program)) && SCRIPT.test(script);
  if (hasScript && !(await mayExist(script, fs.constants.R_OK)))
    return `${path.resolve(script)} is missing, or not readable`;
  return null;
}

/** Returns where `file` would be if one of the symbolic links in its path were followed. */
async function linkTargetsOf(file: string): Promise<string[]> {
  const targets: string[] = [];
  for (let at = file; at !== path.dirname(at); at = path.dirname(at)) {
    const target = await fs.readlink(at).catch(nullIf(isSystemError));
    if (target !== null)
      targets.push(path.resolve(path.dirname(at), target, path.relative(at, file)));
  }
  return targets;
}

async function isSameFile(one: string, other: string): Promise<boolean> {
  try {
    const [a, b] = await Promise.all([fs.stat(one), fs.stat(other)]);
    return a.ino === b.ino && a.dev === b.dev;
  } catch (error) {
    // A user may work in a directory whose parents it cannot search.
    return (error as NodeJS.ErrnoException).code !== 'ENOENT';
  }
}

function isAccessible(file: string, mode: number): Promise<boolean> {
  return fs.access(file, mode).then(
    () => true,
    () => false,
  );
}
