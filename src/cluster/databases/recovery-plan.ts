/**
 * What a recovery makes of each volume and database. `quorlite recover` prints the plan before it
 * changes anything, and saves it in `recovered.json` for the node's first start.
 */

import type { GroupId } from '../../base/pure/ids.ts';
import type { Run } from '../../database/state/runs.ts';
import type { Index } from '../../replication/raft/entry.ts';
import type { DatabaseSettings } from '../../sqlite/request/database-settings.ts';
import type { NewerInArchive } from '../catalog/survived.ts';

/** A volume or a database. A volume has the lineage of its metadata database. */
export interface Subject {
  readonly kind: 'volume' | 'database';
  readonly name: string;
  readonly lineage: GroupId;
}

/** A state of a group. */
export interface GroupState {
  readonly group: GroupId;
  readonly index: Index;
}

/** The last entry of some part of a log. */
export interface LogPoint {
  readonly index: Index;
  readonly digest: string;
  /** Its run, up to this entry. Release 0.8 has not written this. */
  readonly run?: Run | undefined;
}

/** A state that the node has of one database. */
export interface OwnState extends GroupState {
  /** Set for a SQLite file of a volume. */
  readonly token: string | null;
  /** Set for such a file if its last commit follows the position that the metadata has stored. */
  readonly unstoredCommit?: LogPoint;
  /** Whether the database has that state now. Otherwise the command saves a copy of the state. */
  readonly isCurrent: boolean;
  /** What a copy needs. The catalog may have forgotten the group. */
  readonly name: string;
  readonly settings: Partial<DatabaseSettings>;
  readonly isFirst: boolean;
  readonly begins: Index;
}

/** The newest consistent state that the node has of a subject. */
export interface ConsistentState {
  /** The database itself, or the metadata and then each SQLite file. */
  readonly states: readonly [OwnState, ...OwnState[]];
  /** The stamp of its last commit, or 0. */
  readonly clockMs: number;
  /** The checksum of the pages of a volume's metadata. */
  readonly sum: number;
  /** False for a volume whose folder is still being moved in, and so names no file yet. */
  readonly isMovedIn: boolean;
  /** Where the node's log of the first state ends. */
  readonly end: LogPoint;
}

/** What the node has of a subject. */
export interface OwnSubject extends Subject {
  /** The group that has the name now. */
  readonly group: GroupId;
  /** A text says why there is none. Nothing is known to be lost of an `unfinished` volume. */
  readonly state: ConsistentState | 'not received' | 'unusable' | 'unfinished';
  /** Set if the first start takes back a decided restore of the volume, for lack of its copies. */
  readonly losesRestore?: true;
  /** Set for a volume that is left out: where the logs of its usable databases end. */
  readonly remains?: readonly (GroupState & LogPoint)[];
}

/** One of two pasts. */
export type Side = 'node' | 'archive';

/** A subject of which the archive has something that the node's state lacks. */
export interface ArchiveChoice extends Subject {
  /** It differs from `lineage` if both sides have given the same name to something new. */
  readonly archivedLineage: GroupId;
  readonly change: 'writes' | 'drop';
  /** The archive's state, or the time of its drop. */
  readonly clockMs: number;
  readonly states: readonly GroupState[];
  /** Why that state is not the last one, or null. */
  readonly warning: string | null;
  /** Set if neither side is known to follow the other. The past not taken gets this name. */
  readonly otherPast: string | null;
  readonly source: Side | 'undecided';
}

/** The result of a comparison with the archive as of its log object `through`. */
export interface Comparison {
  readonly through: number;
  /** The compared branch. Release 0.8 knows only the root. */
  readonly branch?: string;
  readonly newer: readonly NewerInArchive[];
  /**
   * The lineages that mean something else in the archive than on the node. `newer` and `choices`
   * have the archive's with negated numbers; see `recovery/strangers.ts`.
   */
  readonly strangers: readonly GroupId[];
  /** Where names, settings and users come from. */
  readonly catalog: Side | 'undecided';
  readonly choices: readonly ArchiveChoice[];
  /** What the archive has of later changes, but cannot give. */
  readonly losses: readonly { readonly text: string; readonly isDamage: boolean }[];
}

/** The operator's choice between two pasts: for all subjects, or by their names. */
export interface Preference {
  readonly all: Side | null;
  readonly byName: readonly (readonly [name: string, side: Side])[];
}

/** All that the first start executes. */
export interface RecoveryPlan {
  readonly own: readonly OwnSubject[];
  /** Null if the archive was not read, or is given up. */
  readonly comparison: Comparison | null;
  /** For a comparison at the first start, if the archive has changed or was not read. */
  readonly preference: Preference;
  /** Whether a volume without a consistent state may be mounted as it is. */
  readonly keepsUnproven: boolean;
}

/** No choice was made. */
export const NO_PREFERENCE: Preference = { all: null, byName: [] };

/** Whether the first start cannot do without the archive. */
export function needsArchive({ newer, choices }: Comparison): boolean {
  return newer.length + choices.length > 0;
}

/** Returns the consistent state of a subject, or null. */
export function stateIn(own: OwnSubject | undefined): ConsistentState | null {
  return own === undefined || typeof own.state === 'string' ? null : own.state;
}

/** Whether the databases have all of that state now. */
export function isPresent({ states }: ConsistentState): boolean {
  return states.every(({ isCurrent }) => isCurrent);
}
