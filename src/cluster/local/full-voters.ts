/**
 * A leader with room must not fill a majority to its last byte, because no deletion could commit
 * then. So a node with a full disk tells the others what it has left. If a commit needs that node,
 * the leader follows the rules of a full disk, as if the disk were its own.
 */

import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { type DiskReserve, reserveOf } from '../../database/machine/full-disk.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import { isWitnessIn } from '../../replication/raft/config.ts';
import { hasQuorum } from '../../replication/raft/quorum.ts';
import { TOPIC } from '../../replication/replica/topics.ts';

/** A full node repeats its message four times a second, so a longer silence means it has room. */
const VALID_MS = 1000;

/** `DiskReserve.usedShare` travels as a number of these parts. */
const SHARE_PARTS = 1000;

interface HeardReserve {
  readonly reserve: DiskReserve;
  readonly validUntil: number;
}

/** Sends and receives those messages. A node of release 0.8 sends none, and ignores them. */
export class FullVoters {
  readonly #node: OpenedNode;
  readonly #heard = new Map<NodeId, HeardReserve>();

  constructor(node: OpenedNode) {
    this.#node = node;
    node.space.onLow = () => this.#tellOthers();
    node.calls.handle(CLUSTER_GROUP, TOPIC.fullDisk, (from, body, answer) => {
      const reserve = decodeReserve(body, from);
      const validUntil = node.clock.now() + VALID_MS;
      if (reserve !== null) this.#heard.set(from, { reserve, validUntil });
      answer(null, NO_BYTES);
    });
  }

  /** Returns what the roomiest full voter has left, or null if the group commits without any. */
  reserveFor(group: GroupId): DiskReserve | null {
    if (this.#heard.size === 0) return null;
    const { host, transport, clock } = this.#node;
    for (const [id, { validUntil }] of this.#heard)
      if (validUntil <= clock.now()) this.#heard.delete(id);
    const config = host.groups.replica(group)?.core.config;
    if (config === undefined) return null;
    // A witness stores no pages, and drops what it has no room for.
    const full = config.voters.filter((id) => this.#heard.has(id) && !isWitnessIn(config, id));
    const running = [host.self.id, ...transport.connected().map(({ id }) => id)];
    if (hasQuorum(config, (id) => running.includes(id) && !full.includes(id))) return null;
    const reserves = full.flatMap((id) => this.#heard.get(id)?.reserve ?? []);
    return reserves.toSorted((a, b) => leftBytesOf(b) - leftBytesOf(a))[0] ?? null;
  }

  #tellOthers(): void {
    const { calls, transport } = this.#node;
    const reserve = reserveOf(this.#node);
    if (reserve === null) return;
    const body = encodeReserve(reserve);
    const message = { group: CLUSTER_GROUP, topic: TOPIC.fullDisk, body, timeoutMs: VALID_MS };
    for (const { id } of transport.connected()) calls.call(id, message, () => {});
  }
}

function leftBytesOf({ freeBytes, spareBytes }: DiskReserve): number {
  return freeBytes + spareBytes;
}

function encodeReserve({ freeBytes, spareBytes, usedShare, spaceLow }: DiskReserve): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u53(Math.min(Math.floor(freeBytes), Number.MAX_SAFE_INTEGER));
  writer.u53(spareBytes);
  writer.varint(Math.ceil(usedShare * SHARE_PARTS));
  writer.u8(spaceLow ? 1 : 0);
  return writer.copy();
}

/** Returns null for a malformed message. */
function decodeReserve(body: Uint8Array, voter: NodeId): DiskReserve | null {
  const reader = new ByteReader(body);
  const freeBytes = reader.u53();
  const spareBytes = reader.u53();
  const usedShare = reader.varint() / SHARE_PARTS;
  const spaceLow = reader.u8() === 1;
  return reader.failed ? null : { freeBytes, spareBytes, usedShare, spaceLow, voter };
}
