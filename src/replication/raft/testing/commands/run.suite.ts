import type { Command } from '../command.suite.ts';

/** `run 1000`: runs all nodes for 1000 ms with instant delivery, then prints the leader. */
export const run: Command = (cluster, words) => {
  cluster.run(words.number(0));
  cluster.trace = [];
  const leaders = cluster.leaders().map(({ id, raft }) => `${id} in term ${raft.currentTerm}`);
  return [leaders.length === 0 ? 'nobody leads' : `leads: ${leaders.join(', ')}`];
};
