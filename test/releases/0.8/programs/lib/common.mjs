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
