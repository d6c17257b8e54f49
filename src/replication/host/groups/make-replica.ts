import { assert } from '../../../base/pure/assert.ts';
import type { GroupId } from '../../../base/pure/ids.ts';
import { problemsOf } from '../../../base/pure/problems/list.ts';
import { Chain } from '../../chain/chain.ts';
import { givenUpEndIn } from '../../journal/given-up.ts';
import type { Snapshot } from '../../journal/snapshot-file.ts';
import { encodeChainMessage } from '../../peer/chain-codec.ts';
import type { Packet } from '../../peer/transport.ts';
import { EMPTY_CONFIG } from '../../raft/config-codec.ts';
import type { Config } from '../../raft/config.ts';
import type { Leadership, SnapshotMark, SnapshotRequest } from '../../raft/effects.ts';
import type { Index } from '../../raft/entry.ts';
import { completeOptions } from '../../raft/options.ts';
import { Raft, type Restored } from '../../raft/raft.ts';
import { discardEntries } from '../../raft/stored-entries.ts';
import { type CompactionOptions, PERSIST_DEFAULT } from '../../replica/compaction.ts';
import type { Core, CoreMessage } from '../../replica/core.ts';
import type { Machine } from '../../replica/machine.ts';
import type { Measures } from '../../replica/measures.ts';
import { Replica } from '../../replica/replica.ts';
import { TOPIC } from '../../replica/topics.ts';
import type { Chains } from '../chains/chains.ts';
import type { Handoff } from '../handoff/handoff.ts';
import type { Host } from '../host.ts';
import { adviceOnLostWrites, holderOfLostWrites } from '../identity/lost-state.ts';
import {
  CLUSTER_GROUP,
  handoffOf,
  isWitness,
  type NodeHostOptions,
  type NodePorts,
  type RestoredGroup,
} from '../node-ports.ts';

/** The beginning of a log that has no entry. */
export const EMPTY_MARK: SnapshotMark = { index: 0, term: 0, config: EMPTY_CONFIG };

/** Events that a replica reports to its node. */
export interface ReplicaEvents {
  fatal(error: Error): void;
  onConfig(config: Config): void;
  onRecovering(recovering: boolean): void;
  onLeadership(leadership: Leadership): void;
  onSnapshotNeeded(request: SnapshotRequest): void;
  onDamaged(): void;
  onShortage?(): void;
}

/** The result of `makeReplica`. `unfinished` is set if a crash interrupted a snapshot install. */
export interface MadeReplica {
  readonly replica: Replica;
  /** The snapshot that must still be loaded into the state machine, or null. */
  readonly unfinished: Snapshot | null;
}

/** The dependencies of `makeReplica`. */
export interface ReplicaParts {
  readonly group: GroupId;
  readonly machine: Machine;
  readonly options: NodeHostOptions;
  readonly ports: NodePorts;
  readonly restored: RestoredGroup | null;
  readonly host: Host;
  readonly chains: Pick<Chains, 'has' | 'needLease' | 'onOpened'>;
  readonly measures: Measures;
  readonly events: ReplicaEvents;
}

/** With a smaller window, a write on a slow network would wait for earlier ones to return. */
const SENDING = { windowMessages: 32, batchesSpares: true };

/**
 * On a full disk, commands leave this part of the journal's last file. Elections need the rest, and
 * the catalog must still be able to drop a database. A transaction that has filled a file leaves
 * all of it, because the journal needs room to free the files of a transaction that is given up.
 */
const KEPT_SHARE = { ofLargeTransactions: 1, ofDatabases: 3 / 8, ofCatalog: 1 / 8 };

/** Creates this node's replica in a replication group, using the state recovered from disk. */
export function makeReplica(parts: ReplicaParts): MadeReplica {
  const { group, machine, options, ports, host, measures, events } = parts;
  const { clock, logger, transport, journal, snapshots } = ports;
  const start = reconcile(parts.restored, machine.applied, snapshots.list(group));
  if (start.lost !== null)
    logger.warn?.('Waiting for a copy of the data from another node', { reason: start.lost });
  if (start.restored.recovering && (parts.restored?.recovering ?? null) === null) {
    // The Raft log does not match the database. Record the damage in the journal (the log storage
    // on disk), so that the node still knows about it after a restart.
    const reason = start.lost ?? 'the database has applied entries that are missing from the log';
    journal.damaged(group, reason, () => {});
    journal.flush();
  }
  const core = makeCore(parts, start.restored);
  if (start.lost !== null) discardEntries(parts.restored?.entries);
  const handoff = core.protocol === 'raft' ? handoffOf(ports, group) : null;
  const send = (message: CoreMessage): void => {
    if (message.kind === 'version-query') measures.versionQueries++;
    if (!host.addToBeat(group, message)) transport.send(message.to, packetOf(group, message));
  };
  const sendPaced = (message: CoreMessage): void => {
    if (handoff === null || message.kind !== 'append-reply' || message.hint !== null) send(message);
    else handoff.acknowledgements.add(replica, { index: message.index, send: () => send(message) });
  };
  const keptShare = (): number => {
    if (group === CLUSTER_GROUP) return KEPT_SHARE.ofCatalog;
    const isLarge = (replica.room.unfinished?.bytes ?? 0) >= (journal.segmentBytes ?? Infinity);
    return isLarge ? KEPT_SHARE.ofLargeTransactions : KEPT_SHARE.ofDatabases;
  };
  const replica: Replica = new Replica({
    group,
    core,
    machine,
    clock,
    measures,
    electionTimeoutMs: options.electionTimeoutMs,
    compactBytes: options.compactBytes,
    persist: options.persist ?? PERSIST_DEFAULT,
    trailingBytes: options.trailingBytes,
    isWitness: isWitness(options, group),
    ...keepingOf(parts, handoff, () => replica),
    beforeCompaction: (index) => reportCompaction(parts, core, index),
    port: {
      send: sendPaced,
      ...(core.protocol === 'chain' ? { needLease: () => parts.chains.needLease(group) } : {}),
      append: (id, write, done) => {
        journal.append(id, write, done);
      },
      admitsToLog: (bytes) => journal.admits?.(bytes, keptShare()) !== false,
      schedule: () => {
        host.schedule(group);
      },
      onProtocolError: (from, reason) => {
        const holder = holderOfLostWrites(reason, { self: options.id, peer: from });
        if (holder !== null)
          problemsOf(logger).raise({
            kind: 'lost-writes',
            subject: holder,
            message: `Node ${holder} has acknowledged writes that the leader lacks`,
          });
        logger.error?.('Another node violated the replication protocol', {
          node: from,
          reason,
          ...(holder !== null && { advice: adviceOnLostWrites(holder) }),
        });
        transport.disconnect(from, reason);
      },
      ...events,
    },
  });
  return { replica, unfinished: start.unfinished };
}

function keepingOf(
  { group, machine, options, ports: { missed } }: ReplicaParts,
  handoff: Handoff | null,
  replica: () => Replica,
): Pick<CompactionOptions, 'askOthers' | 'keepForOthers'> {
  if (handoff !== null)
    return {
      askOthers: (through, done) => handoff.askVoters({ group, through }, done),
      keepForOthers: (index, done) => handoff.keep(replica(), index, done),
    };
  if (group === CLUSTER_GROUP) return {};
  // A read replica never leads Raft. In a chain, any member passes entries on.
  if (options.role === 'replica')
    return { askOthers: (index, done) => done(replica().core.protocol === 'raft' ? index : 0) };
  if (missed?.isEnabled !== true) return {};
  return {
    askOthers: (through, done) => missed.askOthers({ replica: replica(), through }, done),
    keepForOthers: (through, done) => {
      const leaving = { replica: replica(), through, stateBytes: machine.bytes ?? 0 };
      missed.keep(leaving, () => done(true));
    },
  };
}

function reportCompaction({ group, ports }: ReplicaParts, core: Core, index: Index): void {
  const entryBlobs = ports.entryBlobs?.();
  if (entryBlobs?.mayHave(group))
    entryBlobs.onCompacted(group, core.entries(core.first - 1, index));
}

function makeCore({ group, options, ports, chains }: ReplicaParts, restored: Restored): Core {
  const { id, incarnation, electionTimeoutMs, heartbeatIntervalMs, leases } = options;
  const settings = completeOptions({
    id,
    group,
    electionTimeoutMs,
    heartbeatIntervalMs,
    leases,
    ...SENDING,
  });
  const memory = ports.journal.logMemory;
  const compacted = ports.missed?.compactedOf(group);
  const start = [{ ...restored, memory, compacted }, ports.random, ports.clock.now()] as const;
  if (!chains.has(group)) return new Raft(settings, ...start);
  const timing = { retryMs: heartbeatIntervalMs, patienceMs: 2 * electionTimeoutMs };
  return new Chain({ ...settings, incarnation, ...timing }, ...start);
}

function packetOf(group: GroupId, message: CoreMessage): Packet {
  if (!('epoch' in message)) return { kind: 'raft', group, message };
  const topic = message.kind === 'forward' ? TOPIC.chainEntries : TOPIC.chain;
  return { kind: 'note', group, topic, body: encodeChainMessage(message) };
}

/** The state of a replica at startup. */
export interface Start {
  readonly restored: Restored;
  /** The snapshot that must still be loaded into the state machine, or null. */
  readonly unfinished: Snapshot | null;
  /** Why a snapshot from another node is needed, or null if none is. */
  readonly lost: string | null;
}

/**
 * Compares the log with the state machine at startup. A state machine that is behind catches up
 * from the log. If the log no longer has the needed entries, a snapshot must be loaded from disk or
 * from another node. A state machine that is ahead shows that the log has lost entries.
 */
export function reconcile(
  group: RestoredGroup | null,
  applied: Index,
  snapshots: readonly Snapshot[],
): Start {
  const mark = group?.mark ?? EMPTY_MARK;
  const hardState = group?.hardState ?? { term: 0, vote: null };
  const entries = group?.entries ?? [];
  const last = mark.index + entries.length;
  const commit = Math.max(group?.commit ?? 0, mark.index);
  assert(commit <= last, () => `The saved commit index ${commit} exceeds the last index ${last}`);
  const recovering = (group?.recovering ?? null) !== null;
  const base = { hardState, mark, entries, commit };
  if (applied > last) {
    // The state machine has applied entries that are not in the log, so the log has lost them.
    return whole({ ...base, applied: last, recovering: true }, null);
  }
  const givenUpEnd = givenUpEndIn(group?.recovering ?? null);
  const loss = givenUpEnd === null ? { recovering } : { recovering, givenUpEnd };
  if (applied >= mark.index) return whole({ ...base, ...loss, applied }, null);
  const copy = snapshots.find((snapshot) => snapshot.position.index === mark.index);
  if (copy !== undefined) {
    return whole({ ...base, ...loss, applied: mark.index }, copy);
  }
  return {
    restored: {
      hardState,
      mark: EMPTY_MARK,
      entries: [],
      commit: 0,
      applied: 0,
      recovering: true,
      replacesLog: true,
    },
    unfinished: null,
    lost:
      `entries are missing: the log begins after entry ${mark.index}, ` +
      `but the database has applied entries only up to ${applied}`,
  };
}

function whole(restored: Restored, unfinished: Start['unfinished']): Start {
  return { restored, unfinished, lost: null };
}
