/** Two voters with a witness, and the steps that the tests of redundancy share. */

import { setTimeout } from 'node:timers/promises';

import { runAndListen } from '../../src/cli/run.suite.ts';
import { until } from '../cluster/nodes.ts';
import { poll } from '../cluster/poll.ts';
import { runProgram } from '../cluster/program.ts';
import { FaultCluster, loopbackSpecs } from './cluster.ts';
import { ask } from './sql.ts';

const SHORT_LOGS = ['--compact-bytes=1MiB', '--trailing-bytes=1MiB'];

/** Two voters create the cluster, and n3 joins as its witness. */
export function startWithWitness(): Promise<FaultCluster> {
  return FaultCluster.start(async (root) => {
    const specs = await loopbackSpecs(root, []);
    const join = `--join=${specs[0]?.peer},${specs[1]?.peer}`;
    return specs.map((spec, at) => ({
      ...spec,
      args: [join, at < 2 ? '--bootstrap-expect=2' : '--role=witness', ...SHORT_LOGS],
    }));
  });
}

/** Returns the exit code and the output. */
export async function quorlite(line: string): Promise<string> {
  // `recover` takes over the standard error of its process.
  const run = line.startsWith('recover') ? runProgram : runAndListen;
  const { code, stdout, stderr } = await run(line.split(' '));
  return `${code} ${stdout}${stderr}`;
}

/** Sends a statement until it succeeds. */
export function repeat(url: string, route: string, sql: string): Promise<unknown[]> {
  const attempt = async (): Promise<unknown[]> => [await ask(url, route, sql)];
  return poll(sql, () => attempt().catch(() => null), 60_000);
}

/** Waits until the response to a GET matches. */
export function awaitText(url: string, pattern: RegExp): Promise<unknown> {
  const read = async (): Promise<unknown> =>
    pattern.exec(await (await fetch(url)).text()) ?? setTimeout(250, null);
  return until(`${pattern} at ${url}`, () => read().catch(() => null), 60_000);
}
