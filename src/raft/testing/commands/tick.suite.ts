import type { Command } from '../script.suite.ts';

/** `tick n1 [100]`: advances the time by the given milliseconds and ticks this node. */
export const tick: Command = (cluster, words) => {
  cluster.now += Number(words.plain[1] ?? 0);
  cluster.tick(words.word(0));
  return [];
};
