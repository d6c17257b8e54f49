import type { Command } from '../command.suite.ts';

/**
 * Script command that sets a node's disk speed. After `io n1 slow`, the writes of node n1 stay
 * pending until the script runs `io-done`. After `io n1 fast`, they complete immediately.
 */
export const io: Command = (cluster, words) => {
  cluster.get(words.word(0)).autoIo = words.word(1) === 'fast';
  return [];
};
