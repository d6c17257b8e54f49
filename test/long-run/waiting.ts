import { setTimeout as pause } from 'node:timers/promises';

import { until } from '../cluster/nodes.ts';

/** Only a cluster that is stuck takes this long, even on a busy machine. */
const PATIENCE_MS = 120_000;
/** Frequent requests would disturb what the run measures. */
const POLL_MS = 200;

/** Waits until `holds`. @throws {Error} after two minutes, with `what` in the message */
export async function eventually(
  what: string,
  holds: () => Promise<boolean> | boolean,
): Promise<void> {
  await until(what, async () => (await holds()) || pause(POLL_MS, null), PATIENCE_MS);
}
