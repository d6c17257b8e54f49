/** Runs the programs of a benchmark. */

import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';

import { until } from '../../../test/cluster/nodes.ts';
import { problemOf, Program } from '../../systems/program.ts';

const READY = { pauseMs: 100, msMax: 120_000 };

/** Runs a command to its end, and returns its output. Rejects if it fails. */
export async function outputOf(...words: readonly string[]): Promise<string> {
  return (await promisify(execFile)('env', words)).stdout;
}

/** Starts a server that runs until `stack` is disposed. `words` are arguments of `env`. */
export function startServer(stack: AsyncDisposableStack, words: readonly string[]): Program {
  const program = new Program('env', words);
  program.start();
  stack.defer(() => program.end('SIGTERM'));
  return program;
}

/** Repeats `attempt` until it succeeds. Rejects if the server ends first. */
export async function untilServing(server: Program, attempt: () => unknown): Promise<void> {
  let failure: unknown;
  const tryOnce = async (): Promise<true | null> => {
    const problem = problemOf('a system', [server]);
    if (problem !== null) throw new Error(problem);
    try {
      await attempt();
      return true;
    } catch (error) {
      failure = error;
      return await delay(READY.pauseMs, null);
    }
  };
  await until('a server', tryOnce, READY.msMax).catch((error: unknown) => {
    throw new AggregateError([error, failure], 'A server has not started');
  });
}

/** Waits until a server has written `text` to its standard error. */
export async function untilLogged(server: Program, text: string): Promise<void> {
  await untilServing(server, () => {
    const log = server.lastLines.join('\n');
    if (!log.includes(text)) throw new Error(`"${text}" is not in the log:\n${log}`);
  });
}
