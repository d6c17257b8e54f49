import { setTimeout as pause } from 'node:timers/promises';

import { until } from './nodes.ts';

/** A node needs several milliseconds for `/status`, so faster polling takes much of a core. */
const PAUSE_MS = 100;

/** Like `until`, but for a `look` that sends a request or runs a command: it looks less often. */
export function poll<T>(
  what: string,
  look: () => T | null | Promise<T | null>,
  timeoutMs?: number,
): Promise<T> {
  return until(what, async () => (await look()) ?? pause(PAUSE_MS, null), timeoutMs);
}

/** Repeats a request until its answer `fits`, and returns that. A timeout shows the last answer. */
export async function pollAnswer<T>(
  what: string,
  { ask, fits }: { readonly ask: () => Promise<T>; readonly fits: (answer: T) => boolean },
  timeoutMs?: number,
): Promise<T> {
  let last = 'none';
  const look = async (): Promise<T | null> => {
    const answer = await ask();
    last = JSON.stringify(answer);
    return fits(answer) ? answer : null;
  };
  return await poll(what, look, timeoutMs).catch((cause: unknown) => {
    throw new Error(`The last answer was: ${last}`, { cause });
  });
}
