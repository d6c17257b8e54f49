import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const MAIN = fileURLToPath(new URL('../main.ts', import.meta.url));
/** Compiled code, which saves seconds in each run. Node compiles a file again if a bug edits it. */
const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/quorlite-bugs', import.meta.url));

/** Runs a simulator in a process of its own, with a bug if one is named. Returns its output. */
export function simulate(args: readonly string[], bug = '', main: string = MAIN): Promise<string> {
  const edited = bug === '' ? [] : [`--import=${import.meta.resolve('./with-bug.ts')}`];
  const env = { ...process.env, SIM_BUG: bug, NODE_COMPILE_CACHE: CACHE };
  // The optimizing compiler costs a short run more than it saves.
  const command = ['--no-turbofan', ...edited, main, ...args];
  return new Promise((resolve) => {
    execFile(process.execPath, command, { env }, (_error, stdout, stderr) =>
      resolve(stdout + stderr),
    );
  });
}
