import type { Command } from '../command.suite.ts';

/** `pass 1000`: advances the time without ticking any node. */
export const pass: Command = (cluster, words) => {
  cluster.now += words.number(0);
  return [];
};
