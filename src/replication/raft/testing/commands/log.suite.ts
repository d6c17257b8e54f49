import type { Command } from '../command.suite.ts';

/** `log [n1 …]`: prints the term of every entry in each node's log. */
export const log: Command = (cluster, words) => {
  const ids = words.plain.length > 0 ? words.plain : [...cluster.members.keys()];
  return ids.map((id) => {
    const { raft } = cluster.get(id);
    const { first, last } = raft.status();
    return `${id} ${raft
      .entries(first - 1, last)
      .map(({ term }) => term)
      .join(' ')}`;
  });
};
