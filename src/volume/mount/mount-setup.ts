/** In which namespaces this machine allows a volume to be mounted. */

import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { isOutOfRoom } from '../../base/disk/out-of-room.ts';
import { messageOf, QuorliteError } from '../../base/pure/errors.ts';
import { isSystemError, nullIf } from '../../base/system/failures.ts';
import { findSystemProgram } from '../../base/system/system-programs.ts';
import { parseMountTable } from '../../process/mount-table.ts';
import { mountArguments } from '../fuse/device.ts';
import { fusermounting } from '../fuse/fusermount.ts';
import { foldersOf, runSystemProgram, unmount } from './mounts.ts';
import { MEMORY_FOLDER } from './state-files.ts';

/** The namespaces that a mount's process makes, and that its instance enters. */
export interface MountSetup {
  /** Whether only the instance sees the mount, in a user namespace, and not the whole machine. */
  readonly isPrivate: boolean;
  /** Whether the mount is made by fusermount3, without any namespace. */
  readonly usesFusermount: boolean;
  /** A UTS namespace identifies the instance's processes, and has its host name. */
  readonly hasOwnUts: boolean;
  /** Null keeps the machine's name. */
  readonly hostname: string | null;
}

const PLAIN: MountSetup = {
  isPrivate: false,
  usesFusermount: false,
  hasOwnUts: false,
  hostname: null,
};

/** The machine's later mounts reach a `slave`. */
const PRIVATE = ['--map-current-user', '--mount', '--propagation', 'slave', '--keep-caps'];

/** The name of the trial's volume, and its mark, which no instance has. */
const TRIAL_NAME = 'trial';

const PRINT_MOUNTS = ['cat', '/proc/self/mountinfo'];

/** Mounts the directory $0 with the arguments that follow, prints all mounts, and unmounts it. */
const TRIAL = `set -e
mount "$@" 3<>/dev/fuse
${PRINT_MOUNTS.join(' ')}
umount -l "$0"`;

const ALTERNATIVES =
  'Without --volume, quorlite run protects the databases of a Node application, and ' +
  'quorlite sidecar those of any other, but no other files';

/**
 * Tries mounts, to find out how they are allowed.
 *
 * @throws {QuorliteError} `configuration` if they are not
 */
export async function findMountSetup(hostname: string | null): Promise<MountSetup> {
  if (process.platform !== 'linux') throw unmountable('volumes need Linux');
  if (!fs.existsSync('/dev/fuse'))
    throw unmountable(
      'there is no /dev/fuse. Run "modprobe fuse", or start the container with --device ' +
        '/dev/fuse --cap-add SYS_ADMIN',
    );
  const best = { ...PLAIN, hasOwnUts: true, hostname };
  if ((await failureOfTrial(best)) === null) return best;
  const allowed = { ...PLAIN, isPrivate: (await failureOfTrial(PLAIN)) !== null };
  await tryMount(allowed);
  if (hostname === null) return allowed;
  const named = { ...best, isPrivate: allowed.isPrivate };
  const failure = await failureOfTrial(named);
  if (failure === null) return named;
  throw new QuorliteError(
    'configuration',
    `Cannot use --hostname: ${failure}. It needs the program hostname, and the right to make a ` +
      'UTS namespace. Under systemd, add uts to RestrictNamespaces',
  );
}

/** Like `findMountSetup`, and tries fusermount3 last, which gives no right to make other mounts. */
export async function findCommandMountSetup(hostname: string | null): Promise<MountSetup> {
  try {
    return await findMountSetup(hostname);
  } catch (error) {
    const canTry = ['fusermount3', 'perl'].every((name) => findSystemProgram(name) !== null);
    if (!canTry || !fs.existsSync('/dev/fuse') || process.geteuid?.() === 0) throw error;
    if (hostname !== null || isOutOfRoom(error)) throw error;
    const setup = { ...PLAIN, usesFusermount: true };
    await tryMount(setup);
    return setup;
  }
}

/** Whether the node may make other mounts than a volume's own: binds, and the covers of folders. */
export function mayBind({ isPrivate, usesFusermount }: MountSetup): boolean {
  return !isPrivate && !usesFusermount;
}

/** Like `tryMount`, but passes without a temporary directory, which a real mount does not need. */
export async function rehearseMount(setup: MountSetup): Promise<void> {
  await tryMount(setup).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).syscall !== 'mkdtemp') throw error;
  });
}

/**
 * Mounts a temporary directory for a moment.
 *
 * @throws {QuorliteError} `configuration` if that fails
 */
async function tryMount(setup: MountSetup): Promise<void> {
  const failure = await failureOfTrial(setup);
  if (failure === null) return;
  throw unmountable(
    `${failure}. Start the node as root (in a container, with --cap-add SYS_ADMIN). Another user ` +
      'needs access to /dev/fuse, util-linux 2.35, and the right to make user namespaces. ' +
      'Instead of that right, a node can use fusermount3 and perl, but not with --hostname ' +
      "or systemd's NoNewPrivileges",
  );
}

/** Returns the words that start a program in new namespaces, with the right to mount there. */
export function makeNamespaces({ isPrivate, hasOwnUts, hostname }: MountSetup): string[] {
  const flags = [...(isPrivate ? PRIVATE : []), ...(hasOwnUts ? ['-u'] : [])];
  const naming = hostname === null ? [] : ['/bin/sh', '-c', 'hostname "$0" && exec "$@"', hostname];
  return flags.length === 0 ? [] : ['unshare', ...flags, ...naming];
}

/**
 * Returns the words that start a program in the namespaces that `makeNamespaces` gave a process.
 */
export function enterNamespacesOf(
  pid: number,
  { isPrivate, hasOwnUts }: Pick<MountSetup, 'isPrivate' | 'hasOwnUts'>,
): string[] {
  const user = isPrivate ? ['--user', '--mount', '--preserve-credentials'] : [];
  const flags = [...user, ...(hasOwnUts ? ['-u'] : [])];
  // The application's PATH need not have the system's programs.
  const nsenter = findSystemProgram('nsenter') ?? 'nsenter';
  return flags.length === 0 ? [] : [nsenter, '-t', String(pid), ...flags, '--'];
}

async function failureOfTrial(setup: MountSetup): Promise<string | null> {
  const made = await makeTrialFolder();
  const directory = await fs.promises.realpath(made);
  const failure = await runTrial(setup, directory).then(() => null, messageOf);
  await unmount(directory);
  await fs.promises.rmdir(directory);
  return failure;
}

/** Rejects with the error of the temporary folder if the one in memory fails too. */
async function makeTrialFolder(): Promise<string> {
  const makeIn = (parent: string): Promise<string> =>
    fs.promises.mkdtemp(path.join(parent, 'quorlite-'));
  try {
    return await makeIn(tmpdir());
  } catch (error) {
    const made = isOutOfRoom(error)
      ? await makeIn(MEMORY_FOLDER).catch(nullIf(isSystemError))
      : null;
    if (made === null) throw error;
    return made;
  }
}

/** Mounts a directory, and looks for the mount in the way that a node looks for its volumes. */
async function runTrial(setup: MountSetup, directory: string): Promise<void> {
  const table = parseMountTable(await runSystemProgram(trialOf(setup, directory)));
  if (!foldersOf(TRIAL_NAME, table).includes(directory))
    throw new Error(
      'the mount program has succeeded, but /proc/self/mountinfo shows no volume. ' +
        'Use the mount of util-linux or BusyBox',
    );
}

function trialOf(setup: MountSetup, directory: string): string[] {
  if (setup.usesFusermount)
    return [...fusermounting([{ name: TRIAL_NAME, path: directory }], TRIAL_NAME), ...PRINT_MOUNTS];
  const entry = setup.hasOwnUts ? 'nsenter -t $$ -u -- true' : 'nsenter --version';
  const script = setup.hasOwnUts || setup.isPrivate ? `${TRIAL}\n${entry}` : TRIAL;
  const mounting = mountArguments(`${TRIAL_NAME}:${TRIAL_NAME}`, directory);
  const trial = ['/bin/sh', '-c', script, directory, ...mounting];
  return [...makeNamespaces(setup), ...trial];
}

function unmountable(reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot mount a volume: ${reason}. ${ALTERNATIVES}`);
}
