import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { V8_FLAGS } from '../../../scripts/testing/v8-flags.ts';

const MAIN = fileURLToPath(new URL('../main.ts', import.meta.url));

/** How a process of the simulator loads `src`. */
interface Loading {
  /** Whether the process adds a switch for each bug. */
  readonly source?: 'plain' | 'switches';
  /** A bug whose edits are always in force. */
  readonly bug?: string | null;
}

/** Runs the simulator, or the program `main`, in a new process. Returns its output. */
export function simulate(
  args: readonly string[],
  { bug = null, main = MAIN }: Pick<Loading, 'bug'> & { readonly main?: string } = {},
): Promise<string> {
  const { env, execArgv } = simulatorOptions({ bug });
  // The optimizing compiler costs a short run more than it saves.
  const command = [...execArgv, '--no-turbofan', '--test-reporter=tap', main, ...args];
  return new Promise((resolve) => {
    execFile(process.execPath, command, { env }, (_error, stdout, stderr) =>
      resolve(stdout + stderr),
    );
  });
}

/** Returns Node's options and the environment for a process of the simulator. */
export function simulatorOptions({ source = 'plain', bug = null }: Loading): {
  env: NodeJS.ProcessEnv;
  execArgv: string[];
} {
  // Node keeps one compiled version of each file, so the source with switches has its own cache.
  const cache = new URL(`../../../node_modules/.cache/quorlite-${source}`, import.meta.url);
  const edits = bug === null ? [] : [`--import=${import.meta.resolve('./with-bug.ts')}`];
  return {
    execArgv: [...V8_FLAGS, ...edits],
    env: {
      ...process.env,
      // With the context of a test runner, a test file would report to that runner.
      NODE_TEST_CONTEXT: undefined,
      NODE_COMPILE_CACHE: fileURLToPath(cache),
      SIM_BUG: bug ?? undefined,
    },
  };
}
