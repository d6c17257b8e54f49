import type { Command } from '../command.suite.ts';

/**
 * `io-done n1 [count]`: completes n1's oldest pending disk writes (by default all), and prints the
 * messages that were waiting for them.
 */
export const ioDone: Command = (cluster, words) => {
  const member = cluster.get(words.word(0));
  const before = cluster.wire.length;
  member.finishWrites(Number(words.plain[1] ?? member.writes.length));
  const released = cluster.wire.slice(before).map(({ kind, to }) => `released: ${kind} to ${to}`);
  member.drain();
  return released;
};
