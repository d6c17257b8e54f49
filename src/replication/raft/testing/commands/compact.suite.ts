import type { Command } from '../command.suite.ts';

/** `compact n1 5`: compacts the log of n1 up to index 5. */
export const compact: Command = (cluster, words) => {
  const member = cluster.get(words.word(0));
  member.raft.compact(words.number(1));
  member.drain();
  return [];
};
