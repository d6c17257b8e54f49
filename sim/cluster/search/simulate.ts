import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { V8_FLAGS } from '../../../scripts/testing/v8-flags.ts';

const MAIN = fileURLToPath(new URL('../main.ts', import.meta.url));
/** Compiled code, which saves seconds in each run. Node compiles a file again if a bug edits it. */
const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/quorlite-bugs', import.meta.url));

/** Runs a simulator or a test file in a new process, with a bug or none. Returns its output. */
export function simulate(args: readonly string[], bug = '', main: string = MAIN): Promise<string> {
  const edited = bug === '' ? [] : [`--import=${import.meta.resolve('./with-bug.ts')}`];
  // With the context of a test runner, a test file would report to that runner.
  const env = {
    ...process.env,
    NODE_TEST_CONTEXT: undefined,
    SIM_BUG: bug,
    NODE_COMPILE_CACHE: CACHE,
  };
  // The optimizing compiler costs a short run more than it saves.
  const command = [...V8_FLAGS, '--no-turbofan', '--test-reporter=tap', ...edited, main, ...args];
  return new Promise((resolve) => {
    execFile(process.execPath, command, { env }, (_error, stdout, stderr) =>
      resolve(stdout + stderr),
    );
  });
}
