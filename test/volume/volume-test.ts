import { execFile, spawn } from 'node:child_process';
import { relative } from 'node:path';
import { promisify } from 'node:util';

import { ROOT } from '../../scripts/root.ts';
import type { Problem } from '../../src/base/pure/problems/problem.ts';
import { until } from '../cluster/nodes.ts';
import { poll, pollAnswer } from '../cluster/poll.ts';
import { MAIN, type Program } from '../cluster/program.ts';
import type { Machines } from '../cluster/run/machines.ts';
import { isolatedTest, run } from '../fault/isolated.ts';

/** Shell commands that succeed where FUSE can be mounted. */
export const MOUNTS =
  'exec 3<>/dev/fuse; mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 x /mnt';

/** A command that only says that it runs. The test uses the mount itself, as a cron job would. */
export const IDLE: readonly string[] = ['sh', '-c', 'echo started $$; exec sleep 600'];

/** Runs the command that follows as a user without rights. */
export const NOBODY = 'setpriv --reuid 65534 --regid 65534 --clear-groups';

/** The usual options of a node. */
export const VOLUME: readonly string[] = ['--volume', 'data'];

/** Returns a function that declares a test of `file`, with its own mounts and processes. */
export function volumeTests(
  file: string,
  needs = '',
): (name: string, scenario: () => Promise<void>) => void {
  return (name, scenario) =>
    isolatedTest({ file, name, own: 'mounts', needs: `${MOUNTS}; ${needs}`, scenario });
}

/** Like `volumeTests`, for tests that also need their own network and process ids. */
export function processTests(
  file: string,
  needs = '',
): (name: string, scenario: () => Promise<void>) => void {
  return (name, given) => {
    const scenario = (): Promise<void> => {
      run('ip', 'link', 'set', 'lo', 'up');
      return given();
    };
    isolatedTest({ file, name, own: 'processes', needs: `${MOUNTS}; ${needs}`, scenario });
  };
}

/** Runs one of several cases that share their nodes. Its failure names the case. */
export async function step(name: string, scenario: () => Promise<void>): Promise<void> {
  try {
    await scenario();
  } catch (cause) {
    throw new Error(`This case has failed: ${name}`, { cause });
  }
}

/** Runs a shell script in a directory, and returns its output without the last line break. */
export async function sh(directory: string, script: string): Promise<string> {
  // Node's pipes are sockets, so Bash would take them for a remote login, and run `~/.bashrc`.
  const words = ['--norc', '-ec', `cd "$0"\n${script}`, directory];
  return (await promisify(execFile)('bash', words, { timeout: 120_000 })).stdout.trimEnd();
}

/** Waits for the next start of `IDLE` on any machine, and returns that machine. */
export function nextStart({ programs }: Machines): Promise<number> {
  const look = (): number | null => {
    const at = programs.findIndex((program) => program?.stdout.includes('started'));
    const program = programs[at];
    // A command can print before its node has learnt its process id.
    if (!program?.stderr.includes('Started the application')) return null;
    program.stderr = program.stderr.replace('Started the application', 'Seen');
    program.stdout = program.stdout.replace('started', 'seen');
    return at;
  };
  return until('the start of the command', look, 120_000).catch((cause: unknown) => {
    throw new Error(programs.map((program) => program?.stderr).join('\n'), { cause });
  });
}

/** Waits until a node has logged something. */
export async function logs(program: Program | null | undefined, pattern: RegExp): Promise<void> {
  await until(String(pattern), () => pattern.exec(program?.stderr ?? '')).catch(
    (cause: unknown) => {
      throw new Error(program?.stderr, { cause });
    },
  );
}

/** Waits until the first node lists `count` problems of a kind, and returns them. */
export async function listed(machines: Machines, kind: string, count = 1): Promise<Problem[]> {
  const list = async (): Promise<Problem[]> => {
    const response = await fetch(`${machines.url(0)}/status`);
    return ((await response.json()) as { problems: Problem[] }).problems;
  };
  const ofKind = (all: Problem[]): Problem[] => all.filter((one) => one.kind === kind);
  const fits = (all: Problem[]): boolean => ofKind(all).length === count;
  return ofKind(await pollAnswer(`${count} of ${kind}`, { ask: list, fits }, 90_000));
}

/** Describes all files of a directory: types, modes, owners, links, times and contents. */
export function describe(directory: string): Promise<string> {
  return sh(
    directory,
    `find . -printf '%p %y %m %U:%G %l\\n' -type f -printf '%p %n %s %Ts\\n' | LC_ALL=C sort
     find . -type f -print0 | LC_ALL=C sort -z | xargs -0r sha256sum`,
  );
}

/** Waits until a shell script succeeds. */
export function holds(directory: string, condition: string): Promise<unknown> {
  return poll(condition, () => sh(directory, condition).catch(() => null));
}

/** Kills the children of a node whose command lines match. */
export function killChildren(machines: Machines, at: number, pattern: string): Promise<string> {
  return sh('/', `kill -9 $(pgrep -P ${machines.programs[at]?.pid} -f '${pattern}')`);
}

/** Runs a script in a container that no node has started. `bind` are the arguments of its mount. */
export function startContainer(directory: string, bind: string, script: string): void {
  const setUp = `root=$(mktemp -d -p ..); mount -t tmpfs none $root
    mkdir $root/in $root/old $root/dev
    for one in usr bin lib lib64; do
      test ! -e /$one || { mkdir $root/$one; mount --bind -o ro /$one $root/$one; }
    done
    mount ${bind} $root/in; cd $root; pivot_root . old; mkdir proc; mount -t proc none proc
    umount -l old; exec sh -c "$0"`;
  spawn('unshare', ['-m', 'sh', '-ec', setUp, script], {
    cwd: directory,
    stdio: 'inherit',
  }).unref();
}

/** Lets `NOBODY` use the first machine. Returns how that user calls quorlite there. */
export async function giveToNobody(machines: Machines): Promise<string> {
  await sh(
    machines.root,
    `chmod 755 .; chown 65534 m0; mkdir package devices; touch node; mount --make-rshared /
     mount --bind -o ro '${ROOT}' package; mount --bind '${process.execPath}' node
     mount -t tmpfs none devices; mknod -m 666 devices/fuse c 10 229
     mount --bind devices/fuse /dev/fuse`,
  );
  return `${NOBODY} env -u NODE_COMPILE_CACHE -u TMPDIR \
    ../node ../package/${relative(ROOT, MAIN)}`;
}
