import type { Command } from '../command.suite.ts';
import { filterOf } from './deliver.suite.ts';

/** `drop [from=n1] [to=n2] [kind=vote]`: drops pending messages. */
export const drop: Command = (cluster, words) => {
  return [`loses ${cluster.take(filterOf(words)).length}`];
};
