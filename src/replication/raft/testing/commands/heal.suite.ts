import type { Command } from '../command.suite.ts';

/** `heal`: removes all network partitions. */
export const heal: Command = (cluster) => {
  cluster.heal();
  return [];
};
