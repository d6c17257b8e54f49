/**
 * A commit that no majority can apply would block its database until the disks are enlarged. So a
 * leader follows the disks of the voters that a commit needs:
 *
 * - A node with a full disk tells the others what it has left. The leader then follows the rules of
 *   a full disk, as if the disk were its own. Otherwise no deletion could commit in the end.
 * - Before a large transaction enters the log, the leader claims its room on all voters.
 *
 * A node of release 0.8 sends and answers none of these messages, and counts as having room.
 */

import { accountOf } from '../../base/disk/account.ts';
import { ByteReader, ByteWriter, NO_BYTES } from '../../base/pure/bytes.ts';
import { encodeError } from '../../base/pure/error-table.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import type { Logger } from '../../base/pure/logger.ts';
import { type DiskReserve, reserveOf } from '../../database/machine/full-disk.ts';
import type { DatabaseMachineOptions } from '../../database/machine/options.ts';
import { CLUSTER_GROUP } from '../../replication/host/node-ports.ts';
import type { OpenedNode } from '../../replication/host/open-node.ts';
import { isWitnessIn } from '../../replication/raft/config.ts';
import { quorumValue } from '../../replication/raft/quorum.ts';
import { TOPIC } from '../../replication/replica/topics.ts';
import { type NodeRoom, reportRefusedWrite } from './room-refusals.ts';
import { type ClaimParts, type TransactionClaim, TransactionClaims } from './transaction-claims.ts';

/** A node that takes longer to answer a claim counts as having the room. */
const ANSWER_MS = 1000;

/** A full node repeats its message four times a second, so a longer silence means it has room. */
const VALID_MS = 1000;

/** `DiskReserve.usedShare` travels as a number of these parts. */
const SHARE_PARTS = 1000;

const MEBIBYTE = 1_048_576;

/** What `MajorityRoom` uses besides the node. */
export interface MajorityRoomParts extends Pick<ClaimParts, 'completeIndexOf'> {
  readonly logger: Logger;
  /** Returns null for a group without a name. */
  readonly nameOf: (group: GroupId) => string | null;
}

interface FullVoter extends NodeRoom {
  readonly reserve: DiskReserve;
  readonly validUntil: number;
}

/** Sends and answers those messages, for all databases of a node. */
export class MajorityRoom {
  readonly #node: OpenedNode;
  readonly #parts: MajorityRoomParts;
  readonly #claims: TransactionClaims;
  readonly #full = new Map<NodeId, FullVoter>();

  constructor(node: OpenedNode, parts: MajorityRoomParts) {
    const { calls, clock, disk, space, storage } = node;
    const { completeIndexOf } = parts;
    const { path } = storage.directory;
    this.#node = node;
    this.#parts = parts;
    this.#claims = new TransactionClaims({
      account: accountOf(disk),
      path,
      clock,
      completeIndexOf,
    });
    space.onLow = () => this.#tellOthers();
    calls.handle(CLUSTER_GROUP, TOPIC.fullDisk, (from, body, answer) => {
      this.#onFullDisk(from, body);
      answer(null, NO_BYTES);
    });
    calls.handle(CLUSTER_GROUP, TOPIC.transactionRoom, (_from, body, answer) => {
      let roomBytes: number;
      try {
        roomBytes = this.#claims.claim(decodeClaim(body));
      } catch (error) {
        return answer(encodeError(QuorliteError.from(error, 'disk')), NO_BYTES);
      }
      answer(null, new ByteWriter(8).u53(wholeBytes(roomBytes)).copy());
    });
  }

  /** Returns what the database of `group` asks of its node about room. */
  checksOf(group: GroupId): Pick<DatabaseMachineOptions, 'reserve' | 'largeWrites' | 'isAlone'> {
    return {
      reserve: () => reserveOf(this.#node) ?? this.#reserveOfVoters(group),
      isAlone: () => this.#node.host.config.members.length === 1,
      largeWrites: {
        claim: (bytes) => this.#claim(group, bytes),
        onRefused: () => void this.#report(group),
      },
    };
  }

  /** Returns what a full voter has left, or null if the group commits without any. */
  #reserveOfVoters(group: GroupId): DiskReserve | null {
    if (this.#full.size === 0) return null;
    for (const [id, { validUntil }] of this.#full)
      if (validUntil <= this.#node.clock.now()) this.#full.delete(id);
    const full = this.#votersOf(group).flatMap((id) => this.#full.get(id) ?? []);
    return this.#fullestNeeded(group, full)?.reserve ?? null;
  }

  /** The transaction has measured this node's disk itself, so only the others can refuse. */
  async #claim(group: GroupId, bytes: number): Promise<QuorliteError | null> {
    const { others } = await this.#claimOnAll(group, bytes);
    const short = others.filter(({ roomBytes }) => roomBytes < bytes);
    const fullest = this.#fullestNeeded(group, short);
    if (fullest === null) return null;
    void this.#report(group);
    const text =
      `no space left on device for a change this large (it needs ${Math.ceil(bytes / MEBIBYTE)} ` +
      `MiB on a majority, and ${fullest.id} has ${Math.floor(fullest.roomBytes / MEBIBYTE)} MiB)`;
    return new QuorliteError('disk-full', `${text}; free some space, or split the request`);
  }

  /** Ends the claims of a refused transaction, and reports how large one can be. */
  async #report(group: GroupId): Promise<void> {
    const { own, others } = await this.#claimOnAll(group, 0);
    const fuller = others.filter(({ roomBytes }) => roomBytes < own.roomBytes);
    const { logger, nameOf } = this.#parts;
    const name = nameOf(group);
    if (name !== null) reportRefusedWrite(logger, name, this.#fullestNeeded(group, fuller) ?? own);
  }

  /** Returns the room that each node has found. It leaves out a node that does not answer. */
  async #claimOnAll(group: GroupId, bytes: number): Promise<{ own: NodeRoom; others: NodeRoom[] }> {
    const { host } = this.#node;
    const claim = { group, bytes, after: host.groups.replica(group)?.core.last ?? 0 };
    const own = { id: host.self.id, roomBytes: this.#claimHere(claim) };
    const asked = this.#votersOf(group).filter((id) => id !== own.id);
    const answers = await Promise.all(asked.map((id) => this.#claimOn(id, claim)));
    return { own, others: answers.filter((one) => one !== null) };
  }

  /** Returns the room that this node has as a leader, which deletes no history in advance. */
  #claimHere(claim: TransactionClaim): number {
    try {
      this.#claims.claim(claim);
      return this.#claims.freeRoomBytes();
    } catch (error) {
      // The next check of `SpaceWatch` stops a node that cannot measure its disk.
      if (error instanceof QuorliteError) return 0;
      throw error;
    }
  }

  #claimOn(id: NodeId, claim: TransactionClaim): Promise<NodeRoom | null> {
    const question = { group: CLUSTER_GROUP, topic: TOPIC.transactionRoom, timeoutMs: ANSWER_MS };
    return new Promise((resolve) => {
      this.#node.calls.call(id, { ...question, body: encodeClaim(claim) }, (result) => {
        resolve(result.ok ? { id, roomBytes: new ByteReader(result.body).u53() } : null);
      });
    });
  }

  /** A witness stores no pages, and drops what it has no room for. So its disk does not count. */
  #votersOf(group: GroupId): NodeId[] {
    const config = this.#node.host.groups.replica(group)?.core.config;
    return config?.voters.filter((id) => !isWitnessIn(config, id)) ?? [];
  }

  /**
   * Returns the one of the `short` voters that limits the roomiest quorum, or null if the other
   * running voters are a quorum. If too few voters run, it returns the roomiest of `short`.
   */
  #fullestNeeded<Voter extends NodeRoom>(group: GroupId, short: readonly Voter[]): Voter | null {
    const { host, transport } = this.#node;
    const config = host.groups.replica(group)?.core.config;
    if (config === undefined || short.length === 0) return null;
    const running = [host.self.id, ...transport.connected().map(({ id }) => id)];
    const quorumBytes = quorumValue(config, (id) => {
      if (!running.includes(id)) return -1;
      return short.find((one) => one.id === id)?.roomBytes ?? Infinity;
    });
    if (quorumBytes === Infinity) return null;
    const needed = short.find(({ roomBytes }) => roomBytes === quorumBytes);
    return needed ?? short.reduce((a, b) => (b.roomBytes > a.roomBytes ? b : a));
  }

  #tellOthers(): void {
    const { calls, transport } = this.#node;
    const reserve = reserveOf(this.#node);
    if (reserve === null) return;
    const body = encodeReserve(reserve);
    const message = { group: CLUSTER_GROUP, topic: TOPIC.fullDisk, body, timeoutMs: VALID_MS };
    for (const { id } of transport.connected()) calls.call(id, message, () => {});
  }

  #onFullDisk(id: NodeId, body: Uint8Array): void {
    const reserve = decodeReserve(body, id);
    if (reserve === null) return;
    const roomBytes = reserve.freeBytes + reserve.spareBytes;
    this.#full.set(id, { id, roomBytes, reserve, validUntil: this.#node.clock.now() + VALID_MS });
  }
}

function wholeBytes(bytes: number): number {
  return Math.min(Math.floor(bytes), Number.MAX_SAFE_INTEGER);
}

function encodeClaim({ group, after, bytes }: TransactionClaim): Uint8Array {
  return new ByteWriter(24).u53(group).u53(after).u53(bytes).copy();
}

/** @throws {QuorliteError} `invalid-request` */
function decodeClaim(body: Uint8Array): TransactionClaim {
  const reader = new ByteReader(body);
  const group = reader.u53();
  const after = reader.u53();
  const bytes = reader.u53();
  if (reader.failed) throw new QuorliteError('invalid-request', 'Malformed claim of disk space');
  return { group, after, bytes };
}

function encodeReserve({ freeBytes, spareBytes, usedShare, spaceLow }: DiskReserve): Uint8Array {
  const writer = new ByteWriter(32);
  writer.u53(wholeBytes(freeBytes));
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
