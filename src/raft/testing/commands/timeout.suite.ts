import type { Command } from '../script.suite.ts';

/** `timeout n1`: advances the time to this node's next deadline and ticks only this node. */
export const timeout: Command = (cluster, words) => {
  cluster.timeout(words.word(0));
  return [];
};
