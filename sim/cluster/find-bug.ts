import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';

import { searchOptions } from './bug-options.ts';

const MAIN = fileURLToPath(new URL('main.ts', import.meta.url));
/** Compiled code, which saves seconds in each run. Node compiles a file again if a bug edits it. */
const CACHE = fileURLToPath(new URL('../../node_modules/.cache/quorlite-bugs', import.meta.url));

/** The seeds that are known to pass without a bug, each with its simulator and its options. */
const healthySeeds = new Set<string>();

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

/**
 * Runs up to `seeds` seeds with a bug. Returns the first violation, or null if there is none.
 *
 * @throws if the simulator crashes, or that seed also fails without the bug
 */
export async function findBug(
  bug: string,
  seeds: number,
  main: string = MAIN,
): Promise<string | null> {
  const options = main === MAIN ? searchOptions(bug) : [];
  const output = await simulate(
    ['--from', '1', '--seeds', `${seeds}`, '--until-failure', ...options],
    bug,
    main,
  );
  const [line, seed = ''] = /^seed (\d+), .*$/m.exec(output) ?? [];
  if (line === undefined) {
    if (/\d+ seeds from /.test(output)) return null;
    throw new Error(`The simulator did not finish with "${bug}": ${output}`);
  }
  const key = [main, seed, ...options].join(' ');
  if (healthySeeds.has(key)) return line;
  const healthy = await simulate(['--from', seed, '--seeds', '1', ...options], '', main);
  if (/^seed \d+, /m.test(healthy)) throw new Error(`It fails without "${bug}" too: ${healthy}`);
  healthySeeds.add(key);
  return line;
}
