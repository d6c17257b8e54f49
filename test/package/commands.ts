import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Variables of the test run, and of a Git hook that may have started it. */
const NOT_INHERITED = /^(?:QUORLITE_TEST_BUILT$|NODE_TEST_CONTEXT$|GIT_)/;

/** Runs a program in `cwd`, and returns its output. The error of a failure contains the output. */
export async function run(cwd: string, file: string, args: readonly string[]): Promise<string> {
  try {
    return (await promisify(execFile)(file, args, { cwd, env: userEnvironment() })).stdout;
  } catch (cause) {
    const { stdout, message } = cause as { stdout: string; message: string };
    throw new Error(`${message}\n${stdout}`, { cause });
  }
}

/** Returns the variables of a user's shell, on a machine where no node is installed. */
export function userEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !NOT_INHERITED.test(name));
  return { ...Object.fromEntries(inherited), QUORLITE_MACHINE: 'none' };
}
