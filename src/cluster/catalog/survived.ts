/**
 * What a node had when `quorlite recover` made a cluster of it. The archive may have more. The
 * record stays until the new cluster has compared the two, and has taken the archive over.
 */

import { createHash } from 'node:crypto';

import type { ClusterId, GroupId } from '../../base/pure/ids.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { noted, notedOwner, type Notes } from './archive-notes.ts';
import type { Change } from './ask.ts';

/** The end of a database on the survivor. Both numbers are 0 if the node cannot use its copy. */
export interface SurvivedLog {
  readonly name: string | null;
  readonly lineage: GroupId;
  /** False if the node has not got the database's first state, or cannot use it. */
  readonly hasCopy: boolean;
  readonly index: Index;
  /** The time of its last write. */
  readonly clockMs: number;
  /** The digest of its last entry. Release 0.7 has not written this. */
  readonly digest?: string;
}

/**
 * What a recovered node does with the changes that only the archive has.
 *
 * - `required`: it serves nobody until it has taken them.
 * - `optional`: none are known. It takes any that it finds at its start.
 * - `too late`: it has served clients. It does not take them, and reports their branch.
 * - `given up`: the operator does not want them.
 */
export type ArchiveUse = 'required' | 'optional' | 'too late' | 'given up';

/** A change that only the archive has. */
export interface NewerInArchive {
  readonly kind: 'writes' | 'drop' | 'name' | 'users';
  /** The name of a database in the archive, or `(users)`. A volume has the name of its folder. */
  readonly name: string;
  readonly volume: string | null;
  /** The first group of the database, or 0 for the users. */
  readonly lineage: GroupId;
  /** The time up to which the archive has changes. */
  readonly timeMs: number;
}

/** The data of a survivor. */
export interface Survived {
  /** The cluster that last wrote the archive, as far as the survivor knows. */
  readonly cluster: ClusterId;
  /** Whether `cluster` is the survivor's own, of which nobody has seen an archive yet. */
  readonly isPresumed?: boolean;
  readonly logs: Readonly<Record<GroupId, SurvivedLog>>;
  /** The newest group that the survivor has heard of. */
  readonly newestId: GroupId;
  /** The time of the last write to its catalog. */
  readonly catalogMs: number;
  readonly usersHash: string;
  readonly archive: ArchiveUse;
  /** When the operator last gave the archive up. Release 0.8 has not written this. */
  readonly givenUpMs?: number;
  /** The archive's last log object when the node took its changes, or null if it has not. */
  readonly takenThrough: number | null;
  /** The branch that the node was compared with. Absent if there was none, or only the first. */
  readonly branch?: string;
  /** Whether the node has then got all of that branch, without a loss or a choice. */
  readonly hasTakenAll?: boolean;
}

/** Returns the record in the catalog, if there is one. */
export function survivedIn({ survived }: Notes): Survived | null {
  return survived === undefined ? null : (JSON.parse(survived) as Survived);
}

/** Returns the statements that store the record, once its cluster is known to have an archive. */
export function notedSurvived(survived: Survived): Change[] {
  const text = JSON.stringify({ ...survived, isPresumed: false });
  return [...notedOwner(survived.cluster), ...noted({ survived: text })];
}

/** Returns the `usersHash` of users that are sorted by name. */
export function hashOfUsers(users: Iterable<readonly [name: string, document: string]>): string {
  return createHash('sha256')
    .update(JSON.stringify([...users]))
    .digest('hex');
}
