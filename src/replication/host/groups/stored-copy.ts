/** What a node has of a group on its disk. Asking wakes no group. */

import type { Index, Position } from '../../raft/entry.ts';
import type { Replica } from '../../replica/replica.ts';
import type { Handoff } from '../handoff/handoff.ts';
import type { HostedGroup } from './hosted-group.ts';
import { endOf } from './sleep.ts';

/** One node's part of a group. The blobs of its state and its entries are stored with it. */
export interface StoredCopy {
  /** Whether the node has an intact state that its entries continue. If so, it needs no other. */
  readonly hasState: boolean;
  /** The node can pass on the entries after this index. */
  readonly after: Index;
  /** The last entry that is durable. It may be uncommitted. */
  readonly end: Position;
  /** The node knows that its entries up to here are committed. It is at most `end.index`. */
  readonly commit: Index;
  /** Whether the node may have lost entries that it had acknowledged. It then does not vote. */
  readonly isRecovering: boolean;
  /** What a witness keeps beyond its log for a voter with data. 0 on other nodes. */
  readonly keptBytes: number;
  /**
   * Whether a witness has dropped or lost entries that such a voter may still lack. In the report
   * of redundancy, any other node has it while it stays behind for lack of room.
   */
  readonly hasGivenUp: boolean;
}

/** A group with its log, which need not be registered yet. */
export interface LoggedGroup extends Pick<HostedGroup, 'open' | 'log'> {
  readonly plan: Pick<HostedGroup['plan'], 'group'>;
}

/** Describes the log of a group, and its database or, on a witness, its `handoff`. */
export function storedCopyOf(hosted: LoggedGroup, handoff: Handoff | null): StoredCopy {
  const copy = logAndStateOf(hosted);
  if (handoff === null) return { ...copy, keptBytes: 0, hasGivenUp: false };
  const kept = handoff.describe(hosted.plan.group, copy.after);
  return { ...copy, ...kept, hasState: copy.hasState && kept.hasState };
}

/** Describes the catalog, whose database a witness has too. */
export function copyOfCatalog(replica: Replica): StoredCopy {
  return { ...logAndStateIn(replica), keptBytes: 0, hasGivenUp: false };
}

type LogAndState = Omit<StoredCopy, 'keptBytes' | 'hasGivenUp'>;

function logAndStateOf({ open, log }: LoggedGroup): LogAndState {
  if (open === null) {
    return {
      hasState: log !== null,
      after: log?.mark?.index ?? 0,
      end: endOf(log),
      commit: Math.max(log?.commit ?? 0, log?.mark?.index ?? 0),
      isRecovering: log !== null && log.recovering !== null,
    };
  }
  return logAndStateIn(open.group.replica);
}

function logAndStateIn({ core, damaged }: Replica): LogAndState {
  const { durable, commit, recovering } = core.status();
  // The log in memory begins after `durable` while the journal writes the mark of a snapshot.
  const term = core.term(durable) ?? 0;
  return {
    hasState: !damaged && core.last > 0,
    after: core.first - 1,
    end: { index: durable, term },
    commit: Math.min(commit, durable),
    isRecovering: recovering,
  };
}
