import timers from 'node:timers/promises';

import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { DiscoveredNode, Discovery } from './discovery.ts';

/** How often to check whether this node is the leader. */
const LOOK_MS = 1000;

/** A leader reports itself at the first check, and then once per this many checks. */
const LOOKS_PER_REPORT = 10;

/** The options of `keepReporting`. */
export interface ReportingOptions {
  readonly discovery: Discovery;
  /** Returns this node if it is the leader, otherwise null. */
  readonly leader: () => DiscoveredNode | null;
  readonly logger: Logger;
}

/** Reports this node whenever it is the leader, until `signal` is aborted. Never rejects. */
export async function keepReporting(options: ReportingOptions, signal: AbortSignal): Promise<void> {
  const { discovery, leader, logger } = options;
  let looks = 0;
  while (!signal.aborted) {
    const node = leader();
    if (node === null) {
      looks = 0;
    } else if (looks++ % LOOKS_PER_REPORT === 0) {
      try {
        await discovery.report(node, signal);
      } catch (error) {
        // Retry at the next check.
        looks = 0;
        const reason = messageOf(error);
        if (!signal.aborted) logger.warn?.('Cannot report the leader to discovery', { reason });
      }
    }
    await timers.setTimeout(LOOK_MS, undefined, { signal }).catch(() => {});
  }
}
