/**
 * Decides whether a call waits for a flush of the mappings. The kernel keeps the locks of a call
 * until the reply, so the call must not wait for a flush that needs one of them.
 */

import type { HoldKind } from '../core/holds.ts';
import type { Mappings } from '../core/mappings.ts';
import { isTruncation, isWriteCall } from './calls.ts';
import type { FuseRequest } from './messages.ts';
import { OPCODE } from './opcodes.ts';

/**
 * - `start`: the call makes the first file mappable, and returns when the flusher runs.
 * - `flush`: the call returns after a flush.
 * - `bypass`: the call would block a flush, so the changes so far go without one.
 */
export type FlushNeed = 'none' | 'start' | 'flush' | 'bypass';

/** What is known about a call at its end. */
export interface FlushFacts {
  readonly until: HoldKind | null;
  readonly mappings: Pick<Mappings, 'hasMapped' | 'isMappable' | 'hasOtherThan'>;
  readonly hasFlusher: boolean;
  /** See `closeLocksOn`. */
  readonly closeLocks: boolean;
}

/** The calls that give a file a handle or a size. None locks the root, which the start needs. */
const STARTING: ReadonlySet<number> = new Set([
  OPCODE.open,
  OPCODE.write,
  OPCODE.setattr,
  OPCODE.fallocate,
]);

/** Returns what the node must do about mappings before the call returns. */
export function flushNeedOf(request: FuseRequest, facts: FlushFacts): FlushNeed {
  const { until, mappings, hasFlusher } = facts;
  const { ino, opcode } = request;
  if (!hasFlusher && mappings.isMappable(ino) && STARTING.has(opcode)) return 'start';
  if (until === null) return 'none';
  if (until === 'pace' && !(mappings.hasMapped && isWriteCall(request))) return 'none';
  // The kernel has just written the pages of the call's own file, if there were any.
  const isFlushed = (opcode === OPCODE.fsync || opcode === OPCODE.flush) && !mappings.hasMapped;
  if (!mappings.hasOtherThan(ino) && (isFlushed || !mappings.isMappable(ino))) return 'none';
  return hasFlusher && !blocksFlush(request, facts) ? 'flush' : 'bypass';
}

/** Whether `close` takes the lock of its file in this release of Linux. */
export function closeLocksOn(release: string): boolean {
  const [major, minor] = release.split(/\D/).map(Number);
  return Number(major) < 6 || (major === 6 && Number(minor) < 16);
}

function blocksFlush(request: FuseRequest, { until, mappings, closeLocks }: FlushFacts): boolean {
  const { opcode, ino } = request;
  // A commit locks a database or its journal, which are not mappable.
  if (until === 'commit' && !mappings.isMappable(ino)) return false;
  if (closeLocks) return opcode !== OPCODE.fsyncdir && opcode !== OPCODE.flush;
  // The kernel writes no pages of a file during its truncation.
  return isTruncation(request) || opcode === OPCODE.open;
}
