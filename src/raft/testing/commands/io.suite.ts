import type { Command } from '../script.suite.ts';

/** `io n1 slow|fast`: n1's disk writes wait for `io-done` (slow) or complete at once (fast). */
export const io: Command = (cluster, words) => {
  cluster.get(words.word(0)).autoIo = words.word(1) === 'fast';
  return [];
};
