import type { Command } from '../command.suite.ts';

/** `crash n1 [noticed]`: crashes n1. With `noticed`, other nodes see its connections close. */
export const crash: Command = (cluster, words) => {
  cluster.crash(words.word(0), words.plain[1] === 'noticed');
  return [];
};
