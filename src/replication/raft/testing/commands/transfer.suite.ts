import type { Command } from '../command.suite.ts';

/** `transfer n1 [n2]`: transfers leadership from n1 to n2, or by default to the best follower. */
export const transfer: Command = (cluster, words) => {
  const member = cluster.get(words.word(0));
  const result = member.raft.transferLeadership(words.plain[1] ?? null);
  member.drain();
  return result.ok ? [] : [`refused: ${result.reason}`];
};
