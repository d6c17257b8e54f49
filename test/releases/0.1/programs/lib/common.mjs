import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';

/** Returns one of the reserved addresses. */
export const address = (n) => `127.0.0.1:${Number(process.env.PORT) + n}`;

/** Repeats `attempt` until it does not throw, for up to a minute. */
export async function eventually(attempt) {
  for (const deadline = Date.now() + 60_000; ; await setTimeout(50)) {
    try {
      return await attempt();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/** Starts `quorlite serve`. Disposing kills it. */
export function serve(args, env = {}) {
  const options = { stdio: ['ignore', 'ignore', 'inherit'], env: { ...process.env, ...env } };
  const child = spawn('quorlite', ['serve', '--log-level', 'error', ...args], options);
  const ended = once(child, 'exit');
  const stop = (signal) => (child.kill(signal), ended);
  return { stop, [Symbol.asyncDispose]: () => stop('SIGKILL') };
}
