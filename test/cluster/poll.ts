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
