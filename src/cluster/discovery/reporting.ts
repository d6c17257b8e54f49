import { messageOf } from '../../base/pure/errors.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { problemsOf } from '../../base/pure/problems/list.ts';
import { SYSTEM_CLOCK } from '../../base/system/system.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { DiscoveredNode, Discovery } from './discovery.ts';

/** How often to check whether this node is the leader. */
const CHECK_INTERVAL_MS = 1000;

/** The leader renews its registration with the discovery service once per this many checks. */
const CHECKS_PER_REPORT = 10;

/** The options of `keepReporting`. */
export interface ReportingOptions {
  readonly discovery: Discovery;
  /** Returns this node if it is the leader, otherwise null. */
  readonly leader: () => DiscoveredNode | null;
  readonly logger: Logger;
}

/**
 * Periodically registers this node with the discovery service while it is the leader. Runs until
 * `signal` is aborted, and never rejects.
 */
export async function keepReporting(options: ReportingOptions, signal: AbortSignal): Promise<void> {
  const { discovery, leader, logger } = options;
  const problems = problemsOf(logger);
  const kind = 'discovery-failing';
  let checks = 0;
  while (!signal.aborted) {
    const node = leader();
    if (node === null) {
      checks = 0;
      problems.clear({ kind });
    } else if (checks++ % CHECKS_PER_REPORT === 0) {
      try {
        await discovery.report(node, signal);
        problems.clear({ kind });
      } catch (error) {
        // Reset the counter, so that the next iteration retries the report.
        checks = 0;
        const reason = messageOf(error);
        const message = `Cannot report the leader to the discovery service: ${reason}`;
        if (!signal.aborted) problems.raise({ kind, message, fields: { reason } });
      }
    }
    await sleep(SYSTEM_CLOCK, CHECK_INTERVAL_MS, signal);
  }
  problems.clear({ kind });
}
