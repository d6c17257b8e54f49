import type { Command } from '../command.suite.ts';

/** `propose n1 a b c`: proposes the commands a, b and c on n1 as one batch. */
export const propose: Command = (cluster, words) => {
  const result = cluster.propose(words.word(0), ...words.plain.slice(1));
  return result.ok ? [] : [`refused: ${result.reason}, leader ${result.leader ?? '-'}`];
};
