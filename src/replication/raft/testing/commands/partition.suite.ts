import type { Command } from '../command.suite.ts';

/** `partition n1 n2,n3`: blocks all messages between the groups. */
export const partition: Command = (cluster, words) => {
  cluster.partition(...words.plain.map((group) => group.split(',')));
  return [];
};
