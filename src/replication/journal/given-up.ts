/**
 * The journal stores why a group lacks entries as a text. For entries that were given up on
 * purpose, that text also says where the log ended. An older release reads it as any other loss.
 */

import type { Position } from '../raft/entry.ts';

const REASON = /^this node has given up its log up to entry (\d+) of term (\d+), for lack of/;

/** Returns the reason to store. `end` is null if the log had lost entries before. */
export function givenUpReasonOf(end: Position | null): string {
  if (end === null) return 'this node has given up log entries, for lack of disk space';
  const entry = `entry ${end.index} of term ${end.term}`;
  return `this node has given up its log up to ${entry}, for lack of disk space`;
}

/** Reverses `givenUpReasonOf`. Returns null for any other reason. */
export function givenUpEndIn(reason: string | null): Position | null {
  const found = reason === null ? null : REASON.exec(reason);
  return found === null ? null : { index: Number(found[1]), term: Number(found[2]) };
}
