/** What this machine allows to be mounted, and the mounts that earlier processes have left. */

import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

import { messageOf, QuorliteError } from '../../../base/pure/errors.ts';
import { MOUNT_TYPE, mountArguments, SYSTEM_ENVIRONMENT } from '../../../volume/fuse/device.ts';

/** Who sees a mount: the whole machine, or only the command, in a user namespace. */
export type Visibility = 'machine' | 'private';

/** Starts a program in a user namespace, with the right to mount there. */
export const UNSHARE: readonly string[] = [
  'unshare',
  '--map-current-user',
  '--mount',
  '--keep-caps',
];

/** Returns the words that start a program in the namespaces that `UNSHARE` gave a process. */
export function enterNamespacesOf(pid: number): readonly string[] {
  return ['nsenter', '--target', String(pid), '--user', '--mount', '--preserve-credentials'];
}

/** Mounts the directory $0 with the arguments that follow, and unmounts it. */
const TRIAL = 'exec 3<>/dev/fuse && mount "$@" && exec 3>&- && umount -l "$0"';

const ALTERNATIVES =
  'Without --volume, quorlite run protects the databases of a Node application, and ' +
  'quorlite sidecar those of any other, but no other files';

/**
 * Mounts a temporary directory for a moment, to find out how that is allowed.
 *
 * @throws {QuorliteError} `configuration` if it is not
 */
export async function findVisibility(): Promise<Visibility> {
  if (process.platform !== 'linux') throw unmountable('volumes need Linux');
  if (!fs.existsSync('/dev/fuse'))
    throw unmountable(
      'there is no /dev/fuse. Run "modprobe fuse", or start the container with --device ' +
        '/dev/fuse --cap-add SYS_ADMIN',
    );
  const directory = fs.mkdtempSync(path.join(tmpdir(), 'quorlite-'));
  using _removal = { [Symbol.dispose]: (): void => fs.rmdirSync(directory) };
  const trial = ['/bin/sh', '-c', TRIAL, directory, ...mountArguments('trial', directory)];
  if ((await failureOf(trial)) === null) return 'machine';
  const failure =
    (await failureOf([...UNSHARE, ...trial])) ?? (await failureOf(['nsenter', '--version']));
  if (failure === null) return 'private';
  throw unmountable(
    `${failure}. Start the node as root (in a container, with --cap-add SYS_ADMIN). Another user ` +
      'needs access to /dev/fuse, util-linux 2.35, and the right to make user namespaces',
  );
}

/**
 * Removes the mounts at `directory` whose process has died.
 *
 * @throws {QuorliteError} `configuration` if another node serves one
 */
export async function removeDeadMounts(directory: string): Promise<void> {
  while (isMounted(directory)) {
    // The kernel caches other calls, which succeed on a dead mount too.
    const isAlive = await fs.promises.statfs(directory).then(
      () => true,
      () => false,
    );
    if (isAlive)
      throw new QuorliteError(
        'configuration',
        `Cannot use ${directory}: another node has mounted a volume there. Give each node a ` +
          'folder of its own',
      );
    await unmount(directory);
  }
}

/** Removes the volume's mount at `directory`, if there is one. Its open files stay unusable. */
export async function unmount(directory: string): Promise<void> {
  if (!isMounted(directory)) return;
  const failure = await failureOf(['umount', '-l', directory]);
  if (failure !== null && isMounted(directory))
    throw new QuorliteError(
      'configuration',
      `Cannot remove a dead mount: ${failure}. As root, run: umount -l ${directory}`,
    );
}

/** Whether a volume is mounted at the absolute path `directory`. It does not touch that. */
export function isMounted(directory: string): boolean {
  if (process.platform !== 'linux') return false;
  const escaped = directory.replaceAll(
    /[ \t\n\\]/g,
    (one) => `\\${one.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
  return fs.readFileSync('/proc/self/mounts', 'utf8').includes(` ${escaped} ${MOUNT_TYPE} `);
}

/** Runs a program of the system. Returns the first line of its complaint, or null. */
async function failureOf([program = '', ...rest]: readonly string[]): Promise<string | null> {
  try {
    await promisify(execFile)(program, rest, { env: SYSTEM_ENVIRONMENT, cwd: '/' });
    return null;
  } catch (error) {
    const text = (error as { stderr?: string }).stderr || messageOf(error);
    return text.replace(/\.?\n.*/s, '');
  }
}

function unmountable(reason: string): QuorliteError {
  return new QuorliteError('configuration', `Cannot mount a volume: ${reason}. ${ALTERNATIVES}`);
}
