import type { Command } from '../command.suite.ts';

/** `read n1 7`: requests a read index on n1, with 7 as the read's id. */
export const read: Command = (cluster, words) => {
  cluster.readIndex(words.word(0), words.number(1));
  return [];
};
