import type { Command } from '../command.suite.ts';

/**
 * `stabilize [quiet]`: completes writes and delivers messages until the cluster is idle, without
 * advancing time. `quiet` suppresses the output.
 */
export const stabilize: Command = (cluster, words) => {
  cluster.stabilize();
  if (words.plain[0] === 'quiet') cluster.trace = [];
  return [];
};
