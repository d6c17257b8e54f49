import { accountOf } from '../../../base/disk/account.ts';
import { FREE_BYTES } from '../../../base/disk/free-space.ts';
import { decodeText, encodeText } from '../../../base/pure/bytes.ts';
import { QuorliteError } from '../../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../../base/pure/ids.ts';
import { nullIf } from '../../../base/system/failures.ts';
import { freeBytesOf } from '../../../cluster/control/free-bytes.ts';
import type { Parts } from '../../../cluster/control/parts.ts';
import { Peers } from '../../../cluster/control/peers.ts';
import { TOPIC } from '../../../replication/replica/topics.ts';
import { type DatabaseToken, PAGE_BYTES } from '../../core/protocol.ts';

/** The disk of one node. */
export interface NodeSpace {
  readonly freeBytes: number;
  /** What becomes free within seconds when a volume needs it. */
  readonly reclaimableBytes: number;
  /** What the node's staged commits have yet to take on every node. Release 0.7 has none. */
  readonly bookedBytes?: number;
}

/** The room of one staged commit. */
export interface Booking {
  /** What it has yet to take on every node. */
  readonly bytes: number;
  /** Returns how much of that this node has applied, and so owes to the next checkpoint. */
  readonly owedBytes: () => number;
}

/** A node that takes longer counts as down. */
const ANSWER_MS = 3000;

/** Begins to free disk space for `bytes` that this node is about to write. @throws `disk` */
export function makeRoom({ node }: Parts, bytes: number): void {
  if (node.opened.disks.hangs) return;
  accountOf(node.opened.disk).makeRoomFor(bytes);
  shortenFiles(node);
}

/** Measures this node, and lets the active node ask the others for their space. */
export class SpaceSurvey {
  /** What the staged commits of each volume that this node holds have yet to take. */
  readonly bookings: Set<ReadonlyMap<DatabaseToken, Booking>> = new Set();
  readonly #parts: Parts;
  /** Release 0.8 deletes history for the number in a question. So we send 0, and ignore it. */
  readonly #peers: Peers<number>;

  constructor(parts: Parts) {
    const { node, scope } = parts;
    const { disk, disks, space } = node.opened;
    this.#parts = parts;
    this.#peers = new Peers(node, TOPIC.volumeRoom, () => {
      if (space.freeBytes < FREE_BYTES.history && !disks.hangs) shortenFiles(node);
      // The volume that asks waits for this node's undos, which the next sweep would delete.
      if (space.freeBytes < FREE_BYTES.history && this.freeBytes < FREE_BYTES.growth)
        makeRoom(parts, 0);
      const own = { ...this.own, bookedBytes: this.bookedBytes };
      return Promise.resolve(encodeText(JSON.stringify(own)));
    });
    const promise = accountOf(disk).promise(() => this.#sumOf(unowedBytesOf));
    scope.onStop(() => promise[Symbol.dispose]());
  }

  get bookedBytes(): number {
    return this.#sumOf(({ bytes }) => bytes);
  }

  /**
   * Counts the bookings as free, also what is owed of them, because a volume subtracts those of all
   * nodes.
   *
   * @throws {QuorliteError} `disk`
   */
  get freeBytes(): number {
    const { disk } = this.#parts.node.opened;
    const reservedBytes = accountOf(disk).reservedBytes - this.bookedBytes;
    return freeBytesOf(this.#parts) - reservedBytes;
  }

  /** @throws {QuorliteError} `disk` */
  get own(): NodeSpace {
    const { node } = this.#parts;
    const cut = cutsOf(node).reduce((sum, { bytes }) => sum + bytes, 0);
    const kept = node.history.reclaimableBytes + node.opened.missed.reclaimableBytes;
    return { freeBytes: this.freeBytes, reclaimableBytes: kept + cut };
  }

  /** Returns null if the node is down. */
  async ask(id: NodeId): Promise<NodeSpace | null> {
    const answer = await this.#peers
      .ask(id, 0, { timeoutMs: ANSWER_MS })
      .catch(nullIf((error) => error instanceof QuorliteError));
    return answer && (JSON.parse(decodeText(answer)) as NodeSpace);
  }

  #sumOf(bytesOf: (booking: Booking) => number): number {
    const all = this.bookings.values().flatMap((one) => one.values());
    return all.reduce((sum, booking) => sum + bytesOf(booking), 0);
  }
}

function unowedBytesOf({ bytes, owedBytes }: Booking): number {
  return Math.max(0, bytes - owedBytes());
}

/** Begins the checkpoints that free space. */
function shortenFiles(node: Parts['node']): void {
  for (const { group } of cutsOf(node))
    node.host.groups.replica(group)?.compact(node.blobs.trailingBytes, () => {});
}

/** Returns the databases in memory whose files the next checkpoint shortens, and by how much. */
function cutsOf({ machines }: Parts['node']): { group: GroupId; bytes: number }[] {
  return [...machines].flatMap(([group, { bytes, recorder, oldVersions }]) => {
    if (!oldVersions.isEmpty) return [];
    const cutBytes = recorder === null ? 0 : recorder.main.pageCount * PAGE_BYTES - bytes;
    return cutBytes > 0 ? { group, bytes: cutBytes } : [];
  });
}
