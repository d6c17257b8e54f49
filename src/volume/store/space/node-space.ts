import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { NodeId } from '../../../base/pure/ids.ts';
import { nullIf } from '../../../base/system/failures.ts';
import { freeBytesOf, growthsOf } from '../../../cluster/control/free-bytes.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import { Peers } from '../../../cluster/control/peers.ts';
import { TOPIC } from '../../../replication/replica/topics.ts';
import type { DatabaseToken } from '../../core/protocol.ts';

/** The disk of one node. */
export interface NodeSpace {
  readonly freeBytes: number;
  /** What becomes free within seconds when a volume needs it. */
  readonly reclaimableBytes: number;
  /** What the node's staged commits have yet to take on every node. Release 0.7 has none. */
  readonly bookedBytes?: number;
}

/** A node that takes longer counts as down. */
const ANSWER_MS = 3000;

/** Measures this node. @throws {QuorliteError} `disk` */
export function spaceOf(parts: Parts): NodeSpace {
  const { node } = parts;
  const cut = growthsOf(node).reduce((sum, { bytes }) => sum + Math.max(0, -bytes), 0);
  const kept = node.history.reclaimableBytes + node.opened.missed.reclaimableBytes;
  return { freeBytes: freeBytesOf(parts), reclaimableBytes: kept + cut };
}

/** Begins to free disk space for a write of `bytes`. @throws {QuorliteError} `disk` */
export function makeRoom({ node }: Parts, bytes: number): void {
  if (node.opened.disks.hangs) return;
  node.opened.missed.makeRoomFor(bytes);
  node.history.makeRoomFor(bytes);
  for (const { group } of growthsOf(node).filter((one) => one.bytes < 0))
    node.host.groups.replica(group)?.compact(node.blobs.trailingBytes, () => {});
}

/** Lets the active node ask the others for their space. */
export class SpaceSurvey {
  /** What the staged commits of each volume that this node holds have yet to take. */
  readonly bookings: Set<ReadonlyMap<DatabaseToken, number>> = new Set();
  readonly #peers: Peers<number>;

  constructor(parts: Parts) {
    this.#peers = new Peers(parts.node, TOPIC.volumeRoom, (wantedBytes) => {
      if (wantedBytes > 0) makeRoom(parts, wantedBytes);
      const space = { ...spaceOf(parts), bookedBytes: this.bookedBytes };
      return Promise.resolve(encodeText(JSON.stringify(space)));
    });
  }

  get bookedBytes(): number {
    const all = this.bookings.values().flatMap((one) => one.values());
    return all.reduce((sum, bytes) => sum + bytes, 0);
  }

  /** The node begins to make room for `wantedBytes`. Returns null if it is down. */
  async ask(id: NodeId, wantedBytes: number): Promise<NodeSpace | null> {
    const answer = await this.#peers
      .ask(id, wantedBytes, { timeoutMs: ANSWER_MS })
      .catch(nullIf((error) => error instanceof QuorliteError));
    return answer && (JSON.parse(decodeText(answer)) as NodeSpace);
  }
}
