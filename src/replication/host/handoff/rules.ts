/** What a witness must keep, and what it does when its disk fills. Nothing here does I/O. */

import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import type { Config } from '../../raft/config.ts';
import type { Index } from '../../raft/entry.ts';
import type { HandoffFile } from './file.ts';

/** What the room of a witness follows from. */
export interface HandoffSpace {
  readonly freeBytes: number;
  readonly keptBytes: number;
  readonly files: number;
  /** The witness keeps this much on any disk, as it would in its log. */
  readonly trailingBytes: number;
  /** Whether a voter for which it keeps something is connected, and has recently made progress. */
  readonly isVoterCatchingUp: boolean;
}

/** What the witness does about further writes. */
export type HandoffCourse =
  | { readonly kind: 'keep' }
  | { readonly kind: 'slow'; readonly bytesPerMs: number }
  | { readonly kind: 'give up' };

/** A voter that has stored nothing for this long is not catching up. */
export const STALLED_MS = 30_000;

/** The list of files is in memory. So many hold at least 100 GB. */
export const FILES_MAX = 200_000;

/** A slowed writer would need this long to fill the room that is left. */
const HORIZON_MS = 30_000;

/** A writer is never slowed below this rate, so small writes and elections go on. */
const BYTES_PER_MS_MIN = 64;

/**
 * Returns the highest value that so many voters with data have reached that one of them outlasts
 * the loss of any minority. That also holds after the promotion of the nodes that wait for a vote.
 */
export function survivingValue(config: Config, valueOf: (id: NodeId) => number): number {
  const { members, voters, votersOutgoing, learners } = config;
  const withRole = (role: string): NodeId[] =>
    members.filter((member) => member.role === role).map(({ id }) => id);
  const witnesses = withRole('witness');
  const waiting = withRole('voter').filter((id) => learners.includes(id));
  const valueIn = (ids: readonly NodeId[]): number => {
    const values = ids.map((id) => (witnesses.includes(id) ? 0 : valueOf(id)));
    const minority = Math.floor((ids.length - 1) / 2);
    return values.sort((a, b) => b - a)[minority] ?? 0;
  };
  const outgoing = votersOutgoing.length === 0 ? Infinity : valueIn(votersOutgoing);
  return Math.min(valueIn(voters), valueIn([...voters, ...waiting]), outgoing);
}

/** Returns the index after which the files and a log that follows `logStart` have every entry. */
export function unbrokenAfter(files: readonly HandoffFile[], logStart: Index): Index {
  return files.reduceRight(
    (after, file) => (file.through >= after ? Math.min(after, file.after) : after),
    logStart,
  );
}

/** Returns how many more bytes the witness can keep. It is negative beyond the limit. */
export function handoffRoomOf({ freeBytes, keptBytes, trailingBytes }: HandoffSpace): number {
  return Math.max(freeBytes - FREE_BYTES.history, trailingBytes - keptBytes);
}

/** Writers slow down once half of the room is used, but only for a voter that gains by it. */
export function handoffCourseOf(space: HandoffSpace): HandoffCourse {
  const { freeBytes, keptBytes, files, isVoterCatchingUp } = space;
  const room = handoffRoomOf(space);
  if (files > FILES_MAX) return { kind: 'give up' };
  if (room < 0 && (!isVoterCatchingUp || freeBytes < FREE_BYTES.growth)) return { kind: 'give up' };
  if (room >= keptBytes || !isVoterCatchingUp) return { kind: 'keep' };
  return { kind: 'slow', bytesPerMs: Math.max(BYTES_PER_MS_MIN, room / HORIZON_MS) };
}
