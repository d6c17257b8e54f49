import type { Command } from '../command.suite.ts';

/** `snapshot n1 n2`: transfers a snapshot from n1 to n2. */
export const snapshot: Command = (cluster, words) => {
  const installed = cluster.snapshot(words.word(0), words.word(1));
  return installed ? [] : ['not installed'];
};
