/** The first phase of a fork, a load or a conversion: the node that has the data makes the copy. */

import { fileBytes } from '../../base/disk/free-space.ts';
import type { Caller } from '../../base/pure/caller.ts';
import { QuorliteError } from '../../base/pure/errors.ts';
import type { GroupId, NodeId } from '../../base/pure/ids.ts';
import { isOperational, isTransient } from '../../base/system/failures.ts';
import { sleep } from '../../base/system/waiting.ts';
import type { SnapshotBlobs } from '../../database/blobs/node-blobs.ts';
import type { CopySize } from '../../database/history/copy-claims.ts';
import type { HeldDatabase } from '../../database/requests/held-database.ts';
import type { WriteCopy } from '../../replication/host/groups/found-on-copy.ts';
import type { Index } from '../../replication/raft/entry.ts';
import { metadataVolumeOf } from '../../sqlite/request/database-settings.ts';
import { foundersOn } from '../catalog/placement/placement.ts';
import type { OperationKind } from '../catalog/records.ts';
import type { PinnedBlobs } from '../local/whole-copies.ts';
import { GuestVote } from './guest-vote.ts';
import { type Parts, STEP_MS } from './parts.ts';

/** Timeout for replicating a new database to the other nodes. */
const CHECK_MS = 3_600_000;

/** The same for a conversion. It is short because the database is unavailable in the meantime. */
const CONVERT_MS = 60_000;

/** Replication timeouts are extended by the time needed to send the database at this rate. */
const SLOW_BYTES_PER_MS = 1000;

/** Polling interval while a new database is being replicated. */
const CHECK_INTERVAL_MS = 20;

/** How long to wait for the other connected voters once a majority has the new database. */
const OTHERS_MS = 5000;

/** What an operation uses of a `CopyRoom`. */
export interface StagingRoom {
  readonly signal: AbortSignal;
  placeOn(nodes: readonly NodeId[]): void;
  require(size: CopySize): Promise<void>;
  confirm(): Promise<void>;
}

/** The content of a new database. */
export interface Content {
  readonly kind: OperationKind;
  readonly write: WriteCopy;
  /** About how large the copy will be. */
  readonly bytes: number;
  /** The part of `bytes` that is a guess, and so no reason for a refusal. */
  readonly extraBytes?: number;
  /** The space of a copy that an operator has asked for. */
  readonly room?: StagingRoom | undefined;
  /** For a copy of a database that is still in use: throws if that has changed since. */
  readonly confirm?: () => Promise<void>;
  /** Signals that the client disconnected, which aborts the operation. */
  readonly caller?: Caller | undefined;
}

/**
 * Starts group `id` from `content`, and resolves when a majority has it. Returns the log index of
 * the copy.
 */
export async function stage(parts: Parts, id: GroupId, content: Content): Promise<Index> {
  const { node, agent } = parts;
  const { kind, write, caller, room } = content;
  let [isWanted, begins] = [true, 0];
  caller?.onDisconnect(() => (isWanted = false));
  const current = (): HeldDatabase => {
    const held = node.held.get(id);
    if (agent.isStopped) throw new QuorliteError('stopping', 'the node is stopping');
    if (!isWanted) throw cancelled();
    room?.signal.throwIfAborted();
    if (held === undefined) throw aborted();
    return held;
  };
  current();
  const placement = agent.catalog.databases.get(id)?.placement ?? null;
  using guest = GuestVote.of(parts, id);
  const team = placement === null ? guest?.founders : foundersOn(placement.nodes, node.members);
  let pin = null as SnapshotBlobs | null;
  const writeWhole: WriteCopy = async (path) => {
    const original = pinOriginal(parts, id);
    using _pin = original?.pin;
    begins = await write(path);
    if (original !== null) await node.wholeCopies.rewrite(original, path, parts.scope.signal);
    // The size of a script's result, or of a folder with its blobs, is known only now.
    await room?.require({ bytes: fileBytes(node.uploads.disk, path), extraBytes: 0 });
    if (node.blobs.mayHave(id)) pin = await node.blobs.fetchForSnapshot(id, path);
    return begins;
  };
  try {
    await node.host.found(id, writeWhole, team);
    const replication = { isConversion: kind === 'convert', blobBytes: pin?.bytes ?? 0, guest };
    await whenReplicated(parts, id, replication, current);
  } finally {
    pin?.[Symbol.dispose]();
    // If the operation was aborted, that is the cause of any failure.
    current();
  }
  return begins;
}

/** The error of an operation whose client has left. */
export function cancelled(): QuorliteError {
  return new QuorliteError('moved', 'the client cancelled the request');
}

/** The error of an operation that the catalog's leader has ended. */
export function aborted(): QuorliteError {
  const text = 'the cluster lost contact with this node and aborted the operation: try again';
  return new QuorliteError('moved', text);
}

/** For a copy of a volume's folder that is no folder itself: pins that volume's blobs. */
function pinOriginal({ agent, node }: Parts, id: GroupId): PinnedBlobs | null {
  const copyOf = agent.catalog.databases.get(id)?.settings.copyOf;
  const volume = copyOf === undefined ? null : metadataVolumeOf({ volume: copyOf });
  if (volume === null || node.blobs.mayHave(id)) return null;
  const blobs = node.blobs.ofVolume(volume);
  return { blobs, pin: blobs.pins.pin() };
}

interface Replication {
  readonly isConversion: boolean;
  readonly blobBytes: number;
  readonly guest: GuestVote | null;
}

/** Waits until a new database is replicated. Only its leader can tell, so this node stays that. */
async function whenReplicated(
  { clock, node, scope }: Parts,
  id: GroupId,
  { isConversion, blobBytes, guest }: Replication,
  current: () => HeldDatabase,
): Promise<void> {
  await current().use((database) => {
    guest?.keep();
    return database.caughtUp(CHECK_MS);
  });
  const sendingMs = (current().status().databaseBytes + blobBytes) / SLOW_BYTES_PER_MS;
  const deadline = clock.now() + (isConversion ? CONVERT_MS : CHECK_MS) + sendingMs;
  // Another leader may have taken a guest's vote, and then refuses the transfer.
  const isExpected = guest === null ? isTransient : isOperational;
  let since: number | null = null;
  for (; ; await sleep(clock, CHECK_INTERVAL_MS)) {
    if (guest?.isGivenUp === true) return;
    await current().use(async (database) => {
      if ((database.leader()?.id ?? node.id) === node.id) return;
      await database.transferLeadership(node.id, STEP_MS).catch(scope.tolerate(isExpected));
    });
    if (node.lacksNodes(id)) {
      const text = 'Cannot create the database: its replication chain has too few members';
      throw new QuorliteError('unavailable', `${text}. Start the nodes that are down`);
    }
    // A conversion deletes the old copies, so it must not leave the data on one disk.
    const part = node.replicated(id, isConversion, guest?.voter);
    since = part === 'minority' ? null : (since ?? clock.now());
    if (part === 'all connected' || (since !== null && clock.now() - since > OTHERS_MS)) {
      if (guest === null) return;
      guest.giveUp();
    }
    if (since === null && clock.now() > deadline) {
      const text = 'Cannot create the database: the other nodes did not receive its data in time';
      throw new QuorliteError('timeout', `${text}. Check their logs and their disk space`);
    }
  }
}
