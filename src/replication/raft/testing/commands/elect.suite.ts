import type { Command } from '../command.suite.ts';

/** The script command `elect n1` makes node n1 the leader. Election messages are not printed. */
export const elect: Command = (cluster, words) => {
  cluster.elect(words.word(0));
  cluster.trace = [];
  return [];
};
