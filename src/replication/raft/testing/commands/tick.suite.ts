import type { Command } from '../command.suite.ts';

/** `tick NODE [MS]`: advances the time by MS milliseconds, then runs the node's due timers. */
export const tick: Command = (cluster, words) => {
  cluster.now += Number(words.plain[1] ?? 0);
  cluster.tick(words.word(0));
  return [];
};
