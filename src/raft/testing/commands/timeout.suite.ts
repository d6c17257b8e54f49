import type { Command } from '../script.suite.ts';

/** `timeout n1`: advances the time and ticks only n1, until a timeout changes its role or term. */
export const timeout: Command = (cluster, words) => {
  cluster.timeout(words.word(0));
  return [];
};
