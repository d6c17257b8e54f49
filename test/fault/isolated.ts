/**
 * Runs a test in its own Linux namespaces, where it can change the network or mount file systems.
 * The host is not affected, and the changes disappear when the test's processes exit. Root is not
 * required if the kernel allows user namespaces.
 *
 * Each test starts its own file again as a child process inside the namespaces. The child process
 * runs only that test's scenario.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { inspect } from 'node:util';

/** The environment variable that tells a child process which test to run. */
const INSIDE = 'QUORLITE_FAULT_INSIDE';

/** The `unshare` flags to try: first as the real root, then as root of a user namespace. */
const WAYS: readonly (readonly string[])[] = [[], ['--user', '--map-root-user']];

/** The `unshare` flags for each kind of test. A `mounts` test still uses the host's network. */
const NAMESPACES = {
  // A node moves no watchdog out of its cgroup namespace, or out of the cgroup of process 1.
  mounts: ['--mount', '--cgroup'],
  network: ['--mount', '--cgroup', '--net'],
  // When the first process of a PID namespace ends, the kernel kills all others.
  processes: ['--mount', '--net', '--pid', '--kill-child', '--mount-proc'],
} as const;

/** The exit code of a shell that cannot find a program. */
const COMMAND_NOT_FOUND = 127;

const OUTPUT_CHARACTERS_MAX = 20_000;

/** A test that runs in its own Linux namespaces. */
export interface IsolatedTest {
  /** `import.meta.filename` of the test. */
  readonly file: string;
  readonly name: string;
  readonly own: 'mounts' | 'network' | 'processes';
  /** Shell commands that check the prerequisites. The test is skipped if they fail. */
  readonly needs: string;
  readonly scenario: () => Promise<void>;
}

/** Declares a test that runs in its own namespaces, or is skipped if they are unavailable. */
export function isolatedTest(declared: IsolatedTest): void {
  const { file, name, scenario } = declared;
  const inside = process.env[INSIDE] ?? '';
  if (inside === name) {
    runInside(scenario);
  } else if (inside === '') {
    const found = findWay(declared);
    const skip = 'reason' in found ? found.reason : false;
    test(name, { skip }, async (context) => {
      if ('way' in found) await runOutside(found.way, { file, name, signal: context.signal });
    });
  }
}

/** Whether this process runs one scenario in its namespaces. It must then declare no other test. */
export function isIsolated(): boolean {
  return (process.env[INSIDE] ?? '') !== '';
}

/** Runs a program and returns its output. If it fails, throws with its error output. */
export function run(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' });
}

/** Returns the `unshare` flags with which `needs` succeeds, or the reason why there are none. */
export function findWay({
  own,
  needs,
}: Pick<IsolatedTest, 'own' | 'needs'>):
  | { readonly way: readonly string[] }
  | { readonly reason: string } {
  let reason = '';
  for (const user of WAYS) {
    const way = [...user, ...NAMESPACES[own]];
    const script = `set -e; exec 2>&1; ${needs}`;
    const tried = spawnSync('unshare', [...way, 'sh', '-c', script], { encoding: 'utf8' });
    if (tried.status === 0) return { way };
    const said = tried.error?.message ?? `${tried.stdout}${tried.stderr}`;
    reason = said.trim().replaceAll(/\s+/g, ' ') || `the check exited with code ${tried.status}`;
    if (tried.error !== undefined || tried.status === COMMAND_NOT_FOUND)
      return { reason: `a program is not installed: ${reason}` };
  }
  return {
    reason: `the kernel lacks a feature, or denies it to this user (unshare; ${needs}): ${reason}`,
  };
}

async function runOutside(
  way: readonly string[],
  what: { readonly file: string; readonly name: string; readonly signal: AbortSignal },
): Promise<void> {
  // Remove NODE_TEST_CONTEXT, or the child process would report to the parent's test runner.
  const { NODE_TEST_CONTEXT: _, ...environment } = process.env;
  const child = spawn('unshare', [...way, process.execPath, what.file], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
    env: { ...environment, [INSIDE]: what.name },
    signal: what.signal,
    killSignal: 'SIGKILL',
  });
  let output = '';
  const keep = (text: string): void => {
    output = (output + text).slice(-OUTPUT_CHARACTERS_MAX);
  };
  child.stdout?.setEncoding('utf8').on('data', keep);
  child.stderr?.setEncoding('utf8').on('data', keep);
  // The runner reports a timeout without the test's error, so only this shows how far it came.
  child.once('error', () => process.stderr.write(`${what.name}:\n${output}`));
  const { promise, resolve, reject } = Promise.withResolvers<number | null>();
  child.once('error', reject).once('close', resolve);
  const code = await promise;
  if (code !== 0) throw new Error(`The isolated test exited with ${code}:\n${output}`);
}

function runInside(scenario: () => Promise<void>): void {
  // Exit when the parent process exits. Any nodes that the scenario started then exit too.
  process.once('disconnect', () => process.exit(1));
  process.channel?.unref();
  scenario().catch((error: unknown) => {
    for (let shown = error; shown !== undefined;) {
      // A `SuppressedError` holds a cleanup error and the original error. Print both.
      process.stderr.write(`${inspect(shown instanceof SuppressedError ? shown.error : shown)}\n`);
      shown = shown instanceof SuppressedError ? shown.suppressed : undefined;
    }
    process.exitCode = 1;
  });
}
