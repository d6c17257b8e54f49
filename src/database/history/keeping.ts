import type { GroupId } from '../../base/pure/ids.ts';
import { longestCheckpointDelayMs } from './checkpoint-delay.ts';

/** How long the history of a database is kept. */
export interface Keeping {
  /** 0 keeps none. */
  readonly windowMs: number;
  /** When the database was dropped or replaced, or null. */
  readonly endedMs: number | null;
  /** Whether an operation is about to drop or replace it. */
  readonly isEnding: boolean;
  /** The database that pays for the group. */
  readonly lineage: GroupId;
  /** The volume that pays for that database, if it belongs to one. */
  readonly volume?: string | undefined;
  /** Whether that volume is still being created. Its history then gives way first. */
  readonly isUnfinished?: boolean;
}

/** Returns how long a database keeps history, or null if the database is not known yet. */
export type KeepingOf = (group: GroupId) => Keeping | null;

/** Returns for how long the checkpoints of a database may be put off. */
export function checkpointDelayMsOf(keeping: Keeping | null): number {
  return keeping?.volume === undefined ? 0 : longestCheckpointDelayMs(keeping.windowMs);
}
