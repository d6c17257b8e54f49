import type { GroupId } from '../../base/pure/ids.ts';
import type { ChainNode } from './layout.ts';

/** The settings for chain replication of one group on one node. */
export interface ChainSettings extends ChainNode {
  readonly group: GroupId;
  /** How long to wait for a reply from the next node in the chain before sending to it again. */
  readonly retryMs: number;
  /** A successor that does not respond for this long is reported to the coordinator. */
  readonly patienceMs: number;
  /** Maximum bytes of entries per message, unless a single entry is larger. */
  readonly appendBytesMax: number;
  /** Maximum unacknowledged bytes sent to a successor. */
  readonly windowBytes: number;
  /** The head rejects proposals while more than this many bytes are uncommitted. */
  readonly uncommittedBytesMax: number;
}
