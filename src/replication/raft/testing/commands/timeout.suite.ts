import type { Command } from '../command.suite.ts';

/**
 * The test script command `timeout <node>`. Advances the clock until a timeout changes that node's
 * role or term. The timers of the other nodes do not fire.
 */
export const timeout: Command = (cluster, words) => {
  cluster.timeout(words.word(0));
  return [];
};
