/** The section `figures` of `/status`: the numbers that `status` and `doctor` print. */

import type { NodeId } from './ids.ts';

/** What a member knows of itself. */
export interface NodeFigures {
  /** The number of other members that are connected to it. */
  readonly connected: number;
  readonly diskFreeBytes: number;
  /** The line of `--keep-free`, or 0. Earlier releases do not report it. */
  readonly keepFreeBytes?: number;
  /** Absent while the disk is sick, and in release 0.8. */
  readonly diskUse?: DiskUse;
  /** The mean duration of its syncs. Null before the first. */
  readonly syncMs: number | null;
  /** How many of the databases in use it leads. */
  readonly leads: number;
  /** How many log entries of those databases each member lacks. */
  readonly lags: readonly { readonly member: NodeId; readonly entries: number }[];
  /** Whether more databases may be in use than `leads` and `lags` cover. */
  readonly partial: boolean;
  readonly placement: PlacementCounts | null;
  readonly certificates: readonly CertificateFigures[];
  readonly volumes: readonly VolumeFigures[];
}

/** What takes the file system of a node's data directory. The first four add up to its size. */
export interface DiskUse {
  /** Databases, volumes with their WALs, temporary files, and the files of other programs. */
  readonly dataBytes: number;
  readonly journalBytes: number;
  /** The history, the undos, and the entries that absent members lack. */
  readonly historyBytes: number;
  readonly freeBytes: number;
  /** The part of the free space that running work has yet to take. */
  readonly reservedBytes: number;
  /** The length of the volumes' excluded files, holes included. `dataBytes` has them too. */
  readonly excludedBytes: number;
}

/** The largest commit of new pages, and of existing ones, for which a volume's disks have room. */
export type CommitLimits = Readonly<Record<'addedBytes' | 'changedBytes', number>>;

/** How many databases have the setting `copies`, lack a copy, have yet to move, and cannot. */
export type PlacementCounts = Readonly<
  Record<'databases' | 'lacking' | 'remaining' | 'stuck', number>
>;

/** A certificate or a CA that the node uses. */
export interface CertificateFigures {
  /** Begins a sentence, as "The CA for peer and http" does. */
  readonly name: string;
  readonly file: string;
  readonly kind: 'certificate' | 'ca';
  /** When it expires, in RFC 3339. */
  readonly end: string;
}

/** A volume, as one node sees it. */
export interface VolumeFigures {
  readonly volume: string;
  /** `NAMESPACE/CLAIM`, in Kubernetes. */
  readonly claim?: string;
  readonly holder: NodeId | null;
  /** Whether the holder was lost, and no node has taken over. */
  readonly lost: boolean;
  /** The use of each limit, the nearest first. Null unless this node has mounted the volume. */
  readonly shares: readonly LimitShare[] | null;
  /** Absent unless this node has mounted the volume, and in release 0.8. */
  readonly largestCommits?: CommitLimits;
  /** The state of each command of `volume mount` on this node. */
  readonly commands: readonly string[];
}

/** How much of one limit a volume uses. */
export interface LimitShare {
  readonly resource: string;
  readonly percent: number;
}

/** Says how many databases are not where they should be. */
export function lackingText(counts: Pick<PlacementCounts, 'lacking' | 'remaining'>): string {
  return `${counts.lacking} database(s) lack a copy, and ${counts.remaining} have yet to move`;
}
