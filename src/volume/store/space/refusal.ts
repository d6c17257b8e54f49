import type { NodeId } from '../../../base/pure/ids.ts';
import type { ProblemReport } from '../../../base/pure/problems/problem.ts';
import { neededBytesOf } from '../../core/commit-room.ts';
import type { RoomWish, Surplus } from '../../core/protocol.ts';
import { type RoomFacts, roomOf } from './room.ts';

const MIB = 1_048_576;

const TRANSACTION_REMEDY =
  'Make smaller transactions, delete files, or enlarge the disks. Instead of VACUUM, use ' +
  'VACUUM INTO, and rename the new file while no program has the database open';

/** The disks as an admission has seen them. */
export interface AdmissionFacts extends RoomFacts, Surplus {
  /** The fullest node that a commit needs. */
  readonly node: NodeId;
  readonly activeNode: NodeId;
}

/** Describes a wish that does not fit. A transaction is refused when it reaches the limit. */
export function refusalOf(volume: string, wish: RoomWish, facts: AdmissionFacts): ProblemReport {
  const { use, commit } = wish;
  const isForMount = commit !== null && commit.mountBytes > facts.surplusBytes;
  const isLocal = use === 'local' || use === 'changes' || use === 'deletions';
  const fullNode = isForMount || isLocal ? facts.activeNode : facts.node;
  const neededBytes = neededBytesOf(wish, facts);
  const roomBytes = roomOf(facts)[use];
  const problem = {
    kind: 'volume-refused-write',
    subject: volume,
    fields: { fullNode, neededBytes, roomBytes },
  } as const;
  const cause = `because the disk of ${fullNode} is too full`;
  if (commit === null) {
    const message = `The volume ${volume} has refused a write, ${cause}`;
    return { ...problem, message };
  }
  const size = `${(commit.commitBytes / MIB).toFixed(1)} MiB`;
  const message = `The volume ${volume} has refused a transaction at a size of ${size}, ${cause}`;
  return { ...problem, message, remedy: TRANSACTION_REMEDY };
}
